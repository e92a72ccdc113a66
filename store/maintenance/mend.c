#include "config.h"

#include <assert.h>

#include "lib/clock.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/cluster.h"
#include "store/bdb/tables/segments.h"
#include "store/events/block.h"
#include "store/maintenance/mend.h"
#include "store/maintenance/reclaim.h"

#define PAGE_BYTES  ((size_t)256 << 10) /* and the record that reaches it */
#define CATCH_UP_MS 10000
#define POLL_MS     20

struct mender {
	struct env *env;
	struct mend *mend;
	struct segment_writer *writer;
	uint64_t next; /* the writer has all events below it */
	struct mend_page page;
	struct log_point awaited; /* the latest that another node had applied */
	struct buf packed, records;
};

static enum err
read_page(struct txn *tx, void *arg)
{
	struct mend_page *page = arg;
	struct block_record r;
	enum err e = tbl_cluster_find_applied(tx, page->needed);

	if (e != ERR_OK ||
	    (e = tbl_cluster_get_applied(tx, &page->applied)) != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_BEHIND : e;
	buf_reset(&page->records);
	page->next = page->first;
	while (page->next < page->end && page->records.n < PAGE_BYTES) {
		e = event_log_next(tx, page->next, &r);
		if (e != ERR_OK || block_record_position(&r) >= page->end) {
			page->next = page->end;
			return e == ERR_NO_EVENT ? ERR_OK : e;
		}
		block_add(&page->records, &r);
		if ((e = buf_error(&page->records)) != ERR_OK)
			return e;
		page->next = block_record_position(&r) + 1;
	}
	return ERR_OK;
}

/* A mere read would heed removals that are never committed. */
enum err
mend_read_page(struct env *env, struct mend_page *page)
{
	return txn_run_once(env, TXN_WRITE_LOCAL, read_page, page);
}

/* Whether they are well-formed, and rise within these positions. */
static bool
are_within(struct slice records, uint64_t first, uint64_t end)
{
	struct block_record r;

	while (block_next(&records, &r)) {
		if (block_record_position(&r) < first)
			return false;
		first = block_record_position(&r) + 1;
	}
	return records.n == 0 && first <= end;
}

/* Consume the records of one block.  A long event gets its own. */
static struct slice
cut_block(struct slice *rest, uint64_t *events)
{
	const struct slice all = *rest;
	struct slice after = *rest;
	struct block_record r;

	while (all.n - rest->n < BLOCK_BYTES && block_next(&after, &r) &&
	       (rest->n == all.n || r.event.n < BLOCK_BYTES)) {
		*rest = after;
		(*events)++;
	}
	return slice(all.p, all.n - rest->n);
}

static enum err
write_page(struct mender *m)
{
	struct slice rest = buf_slice(&m->page.records), block;
	struct buf packed = {0};
	enum err e = ERR_OK;

	if (m->page.next <= m->page.first || m->page.next > m->page.end ||
	    !are_within(rest, m->page.first, m->page.next))
		return ERR_INVALID;
	while (e == ERR_OK && rest.n > 0) {
		block = cut_block(&rest, &m->mend->fetched);
		buf_reset(&packed);
		if ((e = block_pack(&packed, block)) == ERR_OK)
			e = segment_writer_add(
			    m->writer, block, buf_slice(&packed));
	}
	buf_fini(&packed);
	return e == ERR_CORRUPT ? ERR_INVALID : e;
}

/* Give the writer all events below a position that it does not have yet. */
static enum err
fetch_below(struct mender *m, uint64_t end)
{
	enum err e;

	for (; m->next < end; m->next = m->page.next) {
		if (m->mend->fetch == NULL)
			return ERR_CORRUPT;
		if (!m->mend->proceed(m->mend->arg))
			return ERR_UNAVAILABLE;
		m->page.first = m->next;
		m->page.end = end;
		if ((e = m->mend->fetch(m->mend->arg, &m->page)) != ERR_OK ||
		    (e = write_page(m)) != ERR_OK)
			return e;
		if (m->page.applied.index > m->awaited.index)
			m->awaited = m->page.applied;
	}
	return ERR_OK;
}

/* The check has logged the damage. */
static bool
keep_quiet(void *arg)
{
	(void)arg;
	return false;
}

static const struct segment_user quiet = {.is_current = keep_quiet};

/* Read the block that covers a position.  Whatever is returned, it is found. */
static enum err
read_block(struct mender *m, struct segment_file *file, uint64_t position,
    struct segment_block *block)
{
	enum err e;

	if ((e = segment_file_find(file, position, block, &quiet)) != ERR_OK ||
	    (e = segment_file_read(file, block, &m->packed, &quiet)) !=
		ERR_OK ||
	    (e = block_unpack(&m->records, buf_slice(&m->packed))) != ERR_OK)
		return e;
	return are_within(buf_slice(&m->records), block->first, block->last + 1)
		   ? ERR_OK
		   : ERR_CORRUPT;
}

/* Copy the sound blocks, and fetch what lies before each of them. */
static enum err
copy_blocks(struct mender *m, struct segment_file *file)
{
	const struct segment *s = m->mend->segment;
	struct segment_block block;
	uint64_t position;
	enum err found, e;

	for (position = s->first; position < s->end;
	     position = block.last + 1) {
		if (!m->mend->proceed(m->mend->arg))
			return ERR_UNAVAILABLE;
		found = read_block(m, file, position, &block);
		if (found == ERR_NO_MEMORY)
			return found;
		/* A stub's block is as unreadable here as a damaged one. */
		if (found != ERR_OK && found != ERR_NO_EVENT)
			continue;
		e = fetch_below(m, block.first);
		if (e == ERR_OK && found == ERR_OK)
			e = segment_writer_add(m->writer,
			    buf_slice(&m->records), buf_slice(&m->packed));
		if (e != ERR_OK)
			return e;
		m->next = block.last + 1;
	}
	return ERR_OK;
}

static enum err
write_events(struct mender *m)
{
	const struct mend *mend = m->mend;
	struct segment_file *file;
	enum err e = ERR_OK;

	if (!mend->is_all_lost && segment_file_open(&file, env_dir(m->env),
				      mend->segment, &quiet) == ERR_OK) {
		e = copy_blocks(m, file);
		segment_file_close(&file);
	}
	return e == ERR_OK ? fetch_below(m, mend->segment->end) : e;
}

static enum err
confirm_segment(struct txn *tx, void *arg)
{
	const struct mender *m = arg;
	struct segment named;
	enum err e = tbl_segments_find(tx, m->mend->segment->first, &named);

	return e == ERR_OK && !segment_eq(&named, m->mend->segment)
		   ? ERR_NO_EVENT
		   : e;
}

static enum err
read_start(struct txn *tx, void *arg)
{
	struct mender *m = arg;
	enum err e = confirm_segment(tx, m);

	return e == ERR_OK ? tbl_cluster_get_applied(tx, &m->page.needed) : e;
}

static enum err
find_awaited(struct txn *tx, void *arg)
{
	const struct mender *m = arg;

	return tbl_cluster_find_applied(tx, m->awaited);
}

static enum err
catch_up(struct mender *m)
{
	const int64_t deadline = clock_mono_ms() + CATCH_UP_MS;
	enum err e;

	if (m->awaited.index == 0)
		return ERR_OK;
	while ((e = txn_run_once(m->env, TXN_READ, find_awaited, m)) ==
	       ERR_NO_EVENT) {
		if (!m->mend->proceed(m->mend->arg))
			return ERR_UNAVAILABLE;
		if (clock_mono_ms() >= deadline)
			return ERR_BEHIND;
		clock_sleep_ms(POLL_MS);
	}
	return e;
}

/* A move may have emptied the log meanwhile. */
static enum err
install(struct mender *m)
{
	struct segment mended = *m->mend->segment;
	enum err e;

	mended.generation++;
	if ((e = segment_writer_finish(m->writer, &mended)) != ERR_OK ||
	    (e = txn_run_once(m->env, TXN_READ, confirm_segment, m)) != ERR_OK)
		return e;
	return reclaim_install(m->env, &mended);
}

enum err
mend_segment(struct env *env, struct mend *mend)
{
	struct mender m = {
	    .env = env, .mend = mend, .next = mend->segment->first};
	enum err e;

	mend->fetched = 0;
	if ((e = txn_run_once(env, TXN_READ, read_start, &m)) == ERR_OK &&
	    (e = segment_writer_new(&m.writer, env_dir(env))) == ERR_OK &&
	    (e = write_events(&m)) == ERR_OK && (e = catch_up(&m)) == ERR_OK)
		e = install(&m);
	segment_writer_free(&m.writer);
	buf_fini(&m.page.records);
	buf_fini(&m.packed);
	buf_fini(&m.records);
	return e;
}
