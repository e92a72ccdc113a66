#include "config.h"

#include <errno.h>
#include <stddef.h>
#include <string.h>

#include "store/bdb/handles.h"
#include "store/bdb/scrub.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tree_page.h"
#include "store/bdb/undo_log.h"

#define STEP_PAGES 256  /* writers wait for so many at a time */
#define SYNC_PAGES 2048 /* more at once would hold up the log's flushes */

#define MAX_ROUNDS 8 /* over new pages, before writers wait for the rest */

struct scrub {
	struct env *env;
	scrub_proceed_f *proceed;
	void *arg;
	db_pgno_t next[TABLES_MAX]; /* the pages before it are scrubbed */
	uint64_t unsynced[TABLES_MAX];
	uint64_t visited; /* pages in this round */

	/* The current step. */
	enum table table;
	db_pgno_t end;
};

struct span {
	size_t from, to;
};

static struct span
free_space_of(const struct tree_page *page)
{
	const size_t head = offsetof(struct tree_page, offsets);

	switch (page->type) {
	case TYPE_FREE:
		return (struct span){head, ENV_PAGE_BYTES};
	case TYPE_INTERNAL:
	case TYPE_LEAF:
		return (struct span){
		    head + page->items * sizeof(*page->offsets),
		    page->free_end};
	case TYPE_OVERFLOW:
		return (struct span){head + page->free_end, ENV_PAGE_BYTES};
	default:
		return (struct span){0, 0};
	}
}

static bool
has_residue(const char *page, struct span s)
{
	static const char zeros[ENV_PAGE_BYTES];

	return s.from < s.to && s.to <= ENV_PAGE_BYTES &&
	       memcmp(page + s.from, zeros, s.to - s.from) != 0;
}

static DB_MPOOLFILE *
file_of(const struct scrub *s, enum table t)
{
	DB *db = env_table(s->env, t);

	return db->get_mpf(db);
}

static int
scrub_page(struct scrub *s, enum table t, db_pgno_t number)
{
	DB_MPOOLFILE *file = file_of(s, t);
	struct span span;
	void *page;
	int r, released;

	if ((r = file->get(file, &number, NULL, 0, &page)) != 0)
		return r;
	span = free_space_of(page);
	if (has_residue(page, span) &&
	    (r = __memp_dirty(
		 file, &page, NULL, NULL, DB_PRIORITY_UNCHANGED, 0)) == 0) {
		memset((char *)page + span.from, 0, span.to - span.from);
		s->unsynced[t]++;
	}
	released = file->put(file, page, DB_PRIORITY_VERY_LOW, 0);
	return r != 0 ? r : released;
}

/* Scrub a table's next pages, up to end or to the end of its file. */
static int
scrub_until(struct scrub *s, enum table t, db_pgno_t end)
{
	DB_MPOOLFILE *file = file_of(s, t);
	db_pgno_t last;
	int r = file->get_last_pgno(file, &last);

	while (r == 0 && s->next[t] < end && s->next[t] <= last)
		if ((r = scrub_page(s, t, s->next[t])) == 0)
			s->next[t]++;
	return r;
}

/*
 * A txn_body_f.  With the write lock no write is under way, whose abort
 * could bring an old image of a page back from the log.
 */
static enum err
scrub_step(struct txn *tx, void *arg)
{
	struct scrub *s = arg;
	struct counters counters;
	enum err e = tbl_counters_get_for_update(tx, &counters);

	return e == ERR_OK ? env_err(scrub_until(s, s->table, s->end)) : e;
}

/* Read a step's pages into the cache before writers wait for them. */
static void
warm_pages(DB_MPOOLFILE *file, db_pgno_t number, db_pgno_t end)
{
	void *page;

	for (; number < end; number++)
		if (file->get(file, &number, NULL, 0, &page) == 0)
			file->put(file, page, DB_PRIORITY_UNCHANGED, 0);
}

static enum err
sync_table(struct scrub *s, enum table t)
{
	DB_MPOOLFILE *file = file_of(s, t);

	s->unsynced[t] = 0;
	return env_err(file->sync(file));
}

/* Scrub the pages that a table has now, and that no earlier round has seen. */
static enum err
scrub_table(struct scrub *s, enum table t)
{
	DB_MPOOLFILE *file = file_of(s, t);
	db_pgno_t last = 0;
	enum err e = env_err(file->get_last_pgno(file, &last));

	s->table = t;
	for (s->end = s->next[t]; e == ERR_OK && s->end <= last;) {
		if (!s->proceed(s->arg))
			return ERR_UNAVAILABLE;
		s->end +=
		    last - s->end < STEP_PAGES ? last - s->end + 1 : STEP_PAGES;
		s->visited += s->end - s->next[t];
		warm_pages(file, s->next[t], s->end);
		e = txn_run_once(s->env, TXN_WRITE_LOCAL, scrub_step, s);
		if (e == ERR_OK && s->unsynced[t] >= SYNC_PAGES)
			e = sync_table(s, t);
	}
	return e;
}

static enum err
scrub_round(struct scrub *s)
{
	enum table t;
	enum err e = ERR_OK;

	s->visited = 0;
	for (t = 0; e == ERR_OK && t < tables_count(); t++)
		e = scrub_table(s, t);
	return e;
}

/*
 * A txn_body_f: the pages that were made during the last round.  The roots are
 * scrubbed again, since a tree that shrinks copies a whole page to its root.
 * The undo log goes too: it has the names of streams that a purge has renamed.
 */
static enum err
scrub_rest(struct txn *tx, void *arg)
{
	struct scrub *s = arg;
	struct counters counters;
	enum table t;
	enum err e = tbl_counters_get_for_update(tx, &counters);

	for (t = 0; e == ERR_OK && t < tables_count(); t++)
		if ((e = env_err(scrub_until(s, t, UINT32_MAX))) == ERR_OK)
			e = env_err(scrub_page(s, t, ROOT_PAGE));
	if (e == ERR_OK)
		undo_log_wipe(tx->env->undo_log);
	return e;
}

/*
 * The library also allocates other things than buffers from the cache's memory,
 * such as the list of free pages during a compaction.  That shifts the buffers,
 * and leaves pieces of old pages between them, which no later page overwrites.
 * It has no call to clear those.  The layouts below are those of 5.3, and
 * env_open() refuses any other version.
 */

#define END_OF_LIST (-1)

/* A list's head, or an element's links: distances in bytes (shqueue.h). */
struct links {
	db_ssize_t next, previous;
};

/* The header of each piece of a region: ALLOC_ELEMENT of env_alloc.c. */
struct chunk {
	struct links by_address, by_size;
	uintmax_t bytes; /* with this header */
	uintmax_t used;  /* after it; 0 in a free chunk */
};

/* The beginning of REGINFO (region.h). */
struct region_info {
	ENV *env;
	int type;
	uint32_t id;
	void *shared, *name, *file, *address;
	struct links *chunks;
	const db_mutex_t *cache; /* its MPOOL begins with the mutex */
	size_t limit, allocated;
	void *tracked;
	db_mutex_t mutex;
};

/* Find a page's region (mp_resize.c).  Without a bucket it locks nothing. */
int __memp_get_bucket(ENV *, MPOOLFILE *, db_pgno_t, struct region_info **,
    void *bucket, uint32_t *bucket_number);

static int
clear_chunks(struct links *at)
{
	struct chunk *c;

	for (; at->next != END_OF_LIST; at = &c->by_address) {
		c = (void *)((char *)at + at->next);
		if (c->bytes < sizeof(*c) || c->used > c->bytes - sizeof(*c))
			return EINVAL;
		regions_zero((char *)(c + 1) + c->used,
		    (size_t)(c->bytes - sizeof(*c) - c->used));
	}
	return 0;
}

/*
 * Zero the bytes that belong to no buffer, in the cache that holds this file's
 * pages.  Whoever needs a buffer waits meanwhile.  Returns 0 or an error of the
 * library; EINVAL if its memory is not laid out as expected.
 */
static int
clear_cache_gaps(DB_ENV *h, DB_MPOOLFILE *file)
{
	struct region_info *region;
	int unlocked,
	    r = __memp_get_bucket(h->env, file->mfp, 0, &region, NULL, NULL);

	if (r != 0)
		return r;
	if (region->env != h->env || region->mutex != *region->cache)
		return EINVAL;
	if ((r = h->mutex_lock(h, region->mutex)) != 0)
		return r;
	r = clear_chunks(region->chunks);
	unlocked = h->mutex_unlock(h, region->mutex);
	return r != 0 ? r : unlocked;
}

/*
 * The order matters.  A page that is made meanwhile can inherit from any buffer
 * that is not clean yet, but it is always at the end of its file.  After the
 * first round and the cache, such pages are the only source that is left.
 */
enum err
scrub_tables(struct env *env, scrub_proceed_f *proceed, void *arg)
{
	struct scrub s = {.env = env, .proceed = proceed, .arg = arg};
	unsigned int round;
	enum table t;
	enum err e;

	if ((e = env_flush(env)) != ERR_OK || (e = scrub_round(&s)) != ERR_OK ||
	    (e = env_err(clear_cache_gaps(
		 env->handle, file_of(&s, TABLE_EVENTS)))) != ERR_OK)
		return e;
	for (round = 0; e == ERR_OK && round < MAX_ROUNDS; round++)
		if ((e = scrub_round(&s)) == ERR_OK && s.visited <= STEP_PAGES)
			break;
	if (e == ERR_OK)
		e = txn_run_once(env, TXN_WRITE_LOCAL, scrub_rest, &s);
	for (t = 0; e == ERR_OK && t < tables_count(); t++)
		e = sync_table(&s, t);
	return e;
}
