#include "config.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "lib/logging/log.h"
#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/bdb/disk_space.h"
#include "store/bdb/segments/block_reader.h"
#include "store/bdb/segments/record_cursor.h"
#include "store/bdb/segments/segment_array.h"
#include "store/bdb/segments/segment_format.h"
#include "store/bdb/segments/segment_stub.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/segments.h"
#include "store/bdb/tables/streams.h"
#include "store/events/name.h"
#include "store/maintenance/checkpoint_keeper.h"
#include "store/maintenance/continuous_backup/catalog.h"
#include "store/maintenance/continuous_backup/segment_transfer.h"
#include "store/maintenance/continuous_backup/stub_mend.h"
#include "store/maintenance/export/stand_ins.h"
#include "store/maintenance/stray_segments.h"
#include "store/write/erasure.h"

#define ROWS_AT_ONCE 4096 /* in a transaction, for which appends may wait */

/* An event that the tables list, and that a source lacks. */
struct lacking {
	struct all_row row;
	struct guid id;
	bool has_id;
};

/* A segment of the backup. */
struct mend_source {
	struct segment named; /* only what its name tells */
	struct blob blob;
};

struct stub_mender {
	const struct stub_mend *job;
	char *cache, *folder; /* the second is in the first */
	struct segment segment;
	struct segment_stub stub;
	uint64_t store;
	bool has_erased;    /* this store, ever */
	struct buf sources; /* of struct mend_source */

	bool has_rows;
	struct buf rows; /* of struct all_row: the segment's events, in order */
	size_t done;     /* rows that the writer has */

	struct record_cursor residents, source;
	struct buf lacking;  /* of struct lacking, for that source */
	const char *refusal; /* why a source was of no use; or NULL */

	struct segment_writer *writer;
	struct buf block, packed;
	int64_t created; /* of the last event written */
	uint64_t lost;
	struct segment mended;
};

static size_t
count_rows(const struct stub_mender *m)
{
	return m->rows.n / sizeof(struct all_row);
}

static const struct all_row *
row_at(const struct stub_mender *m, size_t i)
{
	return (const struct all_row *)(const void *)m->rows.p + i;
}

static size_t
count_lacking(const struct stub_mender *m)
{
	return m->lacking.n / sizeof(struct lacking);
}

static struct lacking *
lacking_at(const struct stub_mender *m, size_t i)
{
	return (struct lacking *)(void *)m->lacking.p + i;
}

/* A txn_body_f.  ERR_NO_EVENT: the position is in no closed segment. */
static enum err
read_store(struct txn *tx, void *arg)
{
	struct stub_mender *m = arg;
	struct stream_record erasures;
	struct backup_state state;
	enum err e;

	if ((e = tbl_backup_get(tx, &state)) != ERR_OK ||
	    (e = tbl_segments_find(tx, m->job->position, &m->segment)) !=
		ERR_OK)
		return e;
	m->store = state.store;
	e = tbl_streams_get(tx, slice_str(ERASURE_STREAM), &erasures);
	m->has_erased = e == ERR_OK;
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

/* The stub's own blob comes first: only the catalog may have dropped it yet. */
static enum err
list_sources(struct stub_mender *m)
{
	struct mend_source s = {.named = m->segment,
	    .blob.chunks = howmany(m->stub.file_bytes, CHUNK_BYTES)};
	struct catalog c = {0};
	enum err e = catalog_load(m->job->repository, &c);
	size_t i;

	memcpy(s.blob.id, m->stub.blob, sizeof(s.blob.id));
	buf_add(&m->sources, &s, sizeof(s));
	for (i = 0; c.store == m->store && i < c.nsegments; i++) {
		s = (struct mend_source){.blob = c.segments[i].blob};
		if (!segment_file_is_named(c.segments[i].name))
			continue;
		segment_parse_name(&s.named, c.segments[i].name);
		if (s.named.first < m->segment.end &&
		    s.named.end > m->segment.first &&
		    strcmp(s.blob.id, m->stub.blob) != 0)
			buf_add(&m->sources, &s, sizeof(s));
	}
	catalog_fini(&c);
	return e == ERR_OK || e == ERR_NO_EVENT
		   ? repository_blame_store(
			 m->job->repository, buf_error(&m->sources))
		   : e;
}

struct row_listing {
	struct all_row from, rows[ROWS_AT_ONCE];
	size_t n;
};

/* A txn_body_f.  Without the write lock it would heed uncommitted removals. */
static enum err
list_some_rows(struct txn *tx, void *arg)
{
	struct row_listing *l = arg;
	struct counters counters;
	const enum err e = tbl_counters_get(tx, &counters);

	l->n = ROWS_AT_ONCE;
	return e == ERR_OK ? tbl_events_list(tx, l->from, l->rows, &l->n) : e;
}

static int
compare_positions(const void *first, const void *second)
{
	const struct all_row *a = first, *b = second;

	return (a->position > b->position) - (a->position < b->position);
}

static int
compare_numbers(const void *first, const void *second)
{
	const struct all_row *a = first, *b = second;

	if (a->stream_id != b->stream_id)
		return a->stream_id > b->stream_id ? 1 : -1;
	return (a->number > b->number) - (a->number < b->number);
}

/* The table is in the order of streams, so all of it is read. */
static enum err
list_rows(struct stub_mender *m)
{
	struct row_listing *l = xcalloc(1, sizeof(*l));
	enum err e;
	size_t i;

	while ((e = bucket_proceed(&m->job->repository->bucket)) == ERR_OK &&
	       (e = txn_run_once(m->job->env, TXN_WRITE_LOCAL, list_some_rows,
		    l)) == ERR_OK) {
		/* The last of a full list is the first of the next. */
		for (i = 0; i < MIN(l->n, ROWS_AT_ONCE - 1); i++)
			if (l->rows[i].position >= m->segment.first &&
			    l->rows[i].position < m->segment.end)
				buf_add(
				    &m->rows, &l->rows[i], sizeof(*l->rows));
		if (l->n < ROWS_AT_ONCE)
			break;
		l->from = l->rows[l->n - 1];
	}
	free(l);
	if (e != ERR_OK || (e = buf_error(&m->rows)) != ERR_OK)
		return e;
	if (count_rows(m) > 0)
		qsort(m->rows.p, count_rows(m), sizeof(struct all_row),
		    compare_positions);
	m->has_rows = true;
	return ERR_OK;
}

struct claim {
	const struct segment *segment;
	const struct all_row *row;
	const struct block_record *record;
};

/* A txn_body_f.  ERR_CONFLICT: the record is not the event of the row. */
static enum err
check_claim(struct txn *tx, void *arg)
{
	const struct claim *c = arg;
	const struct block_record *r = c->record;
	char name[STREAM_MAX_META_NAME];
	struct event ev;
	int64_t number;
	size_t n;
	enum err e;

	if (r->stream_id != c->row->stream_id || r->number != c->row->number ||
	    event_decode(&ev, r->event) != ERR_OK ||
	    ev.created < c->segment->min_time ||
	    ev.created > c->segment->max_time)
		return ERR_CONFLICT;
	if ((e = tbl_streams_name(tx, r->stream_id, name, &n)) != ERR_OK ||
	    (e = tbl_event_ids_get(tx, r->stream_id, &ev.id, &number)) !=
		ERR_OK)
		return e == ERR_NO_EVENT ? ERR_CONFLICT : e;
	/* A stream may have an id twice, so its number proves nothing. */
	return slice_eq(slice(name, n), r->stream) ? ERR_OK : ERR_CONFLICT;
}

/* A restore leaves a jump: what is missing before that was lost, not removed.
 */
static enum err
judge_row(struct stub_mender *m, const struct all_row *row)
{
	struct block_record r, resident;
	uint64_t found, kept;
	enum err e;

	if ((e = record_cursor_seek(&m->source, row->position, &r, &found)) !=
	    ERR_OK)
		return e;
	if (found == row->position)
		return txn_run_once(m->job->env, TXN_READ, check_claim,
		    &(struct claim){&m->segment, row, &r});
	if (found - row->position >= BACKUP_JUMP)
		return ERR_CONFLICT;
	e = record_cursor_seek(&m->residents, row->position, &resident, &kept);
	if (e == ERR_OK && kept != row->position)
		buf_add(&m->lacking, &(struct lacking){.row = *row},
		    sizeof(struct lacking));
	return e == ERR_OK ? buf_error(&m->lacking) : e;
}

/*
 * List what the open source lacks of the rows that are left.  ERR_CONFLICT: it
 * is of another history.
 */
static enum err
judge_source(struct stub_mender *m)
{
	const uint64_t end = m->source.segment.end;
	enum err e = ERR_OK;
	size_t i;

	buf_reset(&m->lacking);
	record_cursor_rewind(&m->source, m->segment.first);
	record_cursor_rewind(&m->residents, m->segment.first);
	for (i = m->done;
	     e == ERR_OK && i < count_rows(m) && row_at(m, i)->position < end;
	     i++)
		e = judge_row(m, row_at(m, i));
	return e;
}

/* The writer's draft is in the same folder, and stays. */
static void
drop_source(struct stub_mender *m)
{
	record_cursor_close(&m->source);
	disposal_clear(m->folder, segment_file_is_named, PERMIT_STAGED);
}

/* ERR_CORRUPT: its objects are gone too, or damaged. */
static enum err
open_source(struct stub_mender *m, const struct mend_source *s)
{
	struct repository *r = m->job->repository;
	char name[SEGMENT_NAME_SIZE];
	enum err e;

	drop_source(m);
	if (!disk_space_allows_upkeep(
		m->job->env, s->blob.chunks * CHUNK_BYTES + m->segment.bytes))
		return repository_blame_store(r, ERR_DISK_FULL);
	if ((e = segment_transfer_fetch(
		 &(struct segment_transfer){.repository = r,
		     .dir = m->cache,
		     .segment = &s->named,
		     .blob = s->blob})) != ERR_OK)
		return e;
	segment_file_name(name, &s->named);
	e = segment_file_describe(m->folder, name, &m->source.segment);
	if (e == ERR_OK)
		e = record_cursor_open(&m->source, m->folder);
	return repository_blame_store(r, e);
}

/* Open and judge it.  ERR_NO_EVENT: it is of no use. */
static enum err
try_source(struct stub_mender *m, const struct mend_source *s)
{
	enum err e = open_source(m, s);

	if (e != ERR_OK)
		return e == ERR_CORRUPT ? ERR_NO_EVENT : e;
	if (m->has_erased && m->stub.proofs_at == 0 &&
	    !segment_is_equivalent(&m->source.segment, &m->segment)) {
		m->refusal = "What has replaced it may hold events that this "
			     "store has erased.";
		return ERR_NO_EVENT;
	}
	if (m->has_rows || (e = list_rows(m)) == ERR_OK)
		e = judge_source(m);
	if (e != ERR_CONFLICT)
		return repository_blame_store(m->job->repository, e);
	m->refusal = "What it has at those positions is of another history.";
	return ERR_NO_EVENT;
}

/* Leave the source open that has this position, and lacks the fewest events. */
static enum err
choose_source(struct stub_mender *m, uint64_t position)
{
	const struct mend_source *all = (const void *)m->sources.p, *s;
	const struct mend_source *best = NULL, *open = NULL;
	size_t fewest = SIZE_MAX;
	enum err e;

	for (s = all; fewest > 0 && s < all + m->sources.n / sizeof(*s); s++) {
		if (position < s->named.first || position >= s->named.end)
			continue;
		if ((e = try_source(m, open = s)) != ERR_OK &&
		    e != ERR_NO_EVENT)
			return e;
		if (e == ERR_OK && count_lacking(m) < fewest) {
			best = s;
			fewest = count_lacking(m);
		}
	}
	if (best == NULL)
		return ERR_NO_EVENT;
	return best == open ? ERR_OK : try_source(m, best);
}

struct id_listing {
	struct id_row from, last, rows[ROWS_AT_ONCE / 16];
	size_t n;
};

/* A txn_body_f. */
static enum err
list_some_ids(struct txn *tx, void *arg)
{
	struct id_listing *l = arg;

	l->last = l->from;
	l->n = sizeof(l->rows) / sizeof(*l->rows);
	return tbl_event_ids_read(tx, &l->last, l->rows, &l->n);
}

/* For those of a stream that are lacking, which are sorted by number now. */
static enum err
find_ids_of(struct stub_mender *m, uint64_t stream_id)
{
	struct id_listing l = {.from.stream_id = stream_id};
	const struct id_row *id;
	struct lacking *found;
	enum err e;

	do {
		e = txn_run_once(m->job->env, TXN_READ, list_some_ids, &l);
		for (id = l.rows; e == ERR_OK && id < l.rows + l.n; id++)
			if ((found = bsearch(&(struct all_row){0, id->stream_id,
						 id->number},
				 m->lacking.p, count_lacking(m), sizeof(*found),
				 compare_numbers)) != NULL)
				*found =
				    (struct lacking){found->row, id->id, true};
		l.from = l.last;
	} while (e == ERR_OK && l.n > 0 && l.last.stream_id == stream_id);
	return e;
}

static enum err
find_lacking_ids(struct stub_mender *m)
{
	const size_t n = count_lacking(m);
	uint64_t searched = 0;
	enum err e = ERR_OK;
	size_t i;

	if (n == 0)
		return ERR_OK;
	qsort(m->lacking.p, n, sizeof(struct lacking), compare_numbers);
	for (i = 0; e == ERR_OK && i < n; i++)
		if (!lacking_at(m, i)->has_id &&
		    lacking_at(m, i)->row.stream_id != searched)
			e = find_ids_of(
			    m, searched = lacking_at(m, i)->row.stream_id);
	qsort(m->lacking.p, n, sizeof(struct lacking), compare_positions);
	return e;
}

static enum err
flush_block(struct stub_mender *m)
{
	enum err e = buf_error(&m->block);

	buf_reset(&m->packed);
	if (e == ERR_OK && m->block.n > 0 &&
	    (e = block_pack(&m->packed, buf_slice(&m->block))) == ERR_OK)
		e = segment_writer_add(
		    m->writer, buf_slice(&m->block), buf_slice(&m->packed));
	buf_reset(&m->block);
	return e;
}

static enum err
write_record(struct stub_mender *m, const struct block_record *r)
{
	m->created = event_created((const unsigned char *)r->event.p);
	block_add(&m->block, r);
	return m->block.n >= BLOCK_BYTES ? flush_block(m) : ERR_OK;
}

/* Write an event with EVENT_LOST, at the place that the record names. */
static enum err
write_as_lost(struct stub_mender *m, struct block_record r, struct event ev)
{
	struct new_event encoded;
	enum err e;

	ev.flags |= EVENT_LOST;
	if ((e = new_event_init(&encoded, &ev)) != ERR_OK)
		return e;
	new_event_place(&encoded, ev.position, ev.created);
	r.event = slice(encoded.record, encoded.record_len);
	e = write_record(m, &r);
	new_event_fini(&encoded);
	m->lost++;
	return e;
}

struct standing_in {
	const struct all_row *row;
	struct page *page;
};

/* A txn_body_f. */
static enum err
make_stand_in(struct txn *tx, void *arg)
{
	const struct standing_in *s = arg;

	page_reset(s->page);
	return stand_ins_add(tx, s->row, s->page);
}

/* It has the time of the event before it, so that times stay in their order. */
static enum err
write_stand_in(struct stub_mender *m, const struct lacking *l)
{
	struct standing_in s = {&l->row, page_new()};
	enum err e = txn_run_once(m->job->env, TXN_READ, make_stand_in, &s);
	struct entry *made;

	if (e == ERR_OK) {
		made = page_entry(s.page, 0);
		made->event.created = m->created;
		if (l->has_id)
			made->event.id = l->id;
		e = write_as_lost(m,
		    (struct block_record){.stream_id = l->row.stream_id,
			.number = l->row.number,
			.stream = made->stream},
		    made->event);
	}
	page_free(&s.page);
	return e;
}

/* For a row that the stub or the source has. */
static enum err
write_found(struct stub_mender *m, uint64_t position)
{
	struct block_record r;
	struct event ev;
	uint64_t found;
	enum err e = record_cursor_seek(&m->residents, position, &r, &found);

	if (e != ERR_OK || found == position)
		return e == ERR_OK ? write_record(m, &r) : e;
	if ((e = record_cursor_seek(&m->source, position, &r, &found)) !=
	    ERR_OK)
		return e;
	assert(found == position);
	if ((e = event_decode(&ev, r.event)) != ERR_OK)
		return e;
	return (ev.flags & EVENT_ERASED) == 0 ||
		       segment_is_equivalent(&m->source.segment, &m->segment)
		   ? write_record(m, &r)
		   : write_as_lost(m, r, ev);
}

/* Write the rows that the open source covers. */
static enum err
write_from_source(struct stub_mender *m)
{
	enum err e = find_lacking_ids(m);
	uint64_t position;
	size_t i = 0;

	record_cursor_rewind(&m->source, m->segment.first);
	record_cursor_rewind(&m->residents, m->segment.first);
	for (;
	     e == ERR_OK && m->done < count_rows(m) &&
	     (position = row_at(m, m->done)->position) < m->source.segment.end;
	     m->done++)
		e = i < count_lacking(m) &&
			    lacking_at(m, i)->row.position == position
			? write_stand_in(m, lacking_at(m, i++))
			: write_found(m, position);
	return e;
}

static enum err
fail_without_source(const struct stub_mender *m)
{
	char name[SEGMENT_NAME_SIZE];

	segment_file_name(name, &m->segment);
	return bucket_fail(&m->job->repository->bucket, ERR_CORRUPT,
	    "%s/%s was offloaded, but this backup does not have it. %s",
	    env_dir(m->job->env), name,
	    m->refusal != NULL ? m->refusal
			       : "If \"backup_url\" has changed, set it back.");
}

/* The rows are listed once there is a source: most tries end before that. */
static enum err
write_segment(struct stub_mender *m)
{
	struct repository *r = m->job->repository;
	enum err e = choose_source(m, m->segment.first);

	while (
	    e == ERR_OK &&
	    (e = repository_blame_store(r, write_from_source(m))) == ERR_OK &&
	    m->done < count_rows(m))
		e = choose_source(m, row_at(m, m->done)->position);
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? fail_without_source(m) : e;
	drop_source(m);
	m->mended = m->segment;
	m->mended.generation++;
	if ((e = flush_block(m)) == ERR_OK)
		e = segment_writer_finish(m->writer, &m->mended);
	return repository_blame_store(r, e);
}

/* A txn_body_f.  ERR_NO_EVENT: the stub's segment has been replaced. */
static enum err
put_mended(struct txn *tx, void *arg)
{
	const struct stub_mender *m = arg;
	struct counters counters;
	struct segment now;
	enum err e;

	if ((e = tbl_counters_get_for_update(tx, &counters)) != ERR_OK ||
	    (e = tbl_segments_find(tx, m->segment.first, &now)) != ERR_OK)
		return e;
	return segment_eq(&now, &m->segment) ? tbl_segments_put(tx, &m->mended)
					     : ERR_NO_EVENT;
}

/* It is marked as pending first, like any new segment: stray_segments.h. */
static int
move_to_store(const struct stub_mender *m)
{
	const char *dir = env_dir(m->job->env);
	char *from = segment_file_path(m->folder, &m->mended);
	char *to = segment_file_path(dir, &m->mended);
	char *mark = xasprintf("%s" DATA_PENDING_SUFFIX, strrchr(to, '/') + 1);
	int error = files_may_exist(to) ? 0 : files_mark(dir, mark);

	if (error == 0 &&
	    (error = disposal_replace(from, to, PERMIT_REWRITTEN)) == 0)
		error = files_flush_names(dir);
	free(mark);
	free(to);
	free(from);
	return error;
}

static enum err
install_mended(void *arg)
{
	struct stub_mender *m = arg;
	struct repository *r = m->job->repository;
	struct env *env = m->job->env;
	enum err e = repository_blame_file(r, env_dir(env), move_to_store(m));

	if (e != ERR_OK)
		return e;
	e = txn_run_once(env, TXN_WRITE_LOCAL, put_mended, m);
	block_reader_invalidate(env);
	if (e == ERR_OK)
		e = stray_segments_confirm(env, &m->mended);
	return repository_blame_store(r, e == ERR_NO_EVENT ? ERR_OK : e);
}

static void
log_success(const struct stub_mender *m)
{
	char name[SEGMENT_NAME_SIZE];

	segment_file_name(name, &m->segment);
	log_warn("backup",
	    "the backup had dropped the offloaded %s, which was made anew from "
	    "what it has; %" PRIu64
	    " of its %zu events are lost, since another "
	    "store has erased or scavenged them",
	    name, m->lost, count_rows(m));
}

static enum err
mend_stub(struct stub_mender *m)
{
	const struct stub_mend *job = m->job;
	enum err e;

	m->created = m->segment.min_time;
	m->residents.segment = m->segment;
	m->residents.is_of_residents = true;
	if ((e = record_cursor_open(&m->residents, env_dir(job->env))) !=
		ERR_OK ||
	    (e = segment_writer_new(&m->writer, m->folder)) != ERR_OK)
		return repository_blame_store(job->repository, e);
	if ((e = list_sources(m)) != ERR_OK || (e = write_segment(m)) != ERR_OK)
		return e;
	e = job->keeper == NULL
		? install_mended(m)
		: keeper_run_unless_held(job->keeper, install_mended, m);
	if (e == ERR_OK)
		log_success(m);
	return e != ERR_TAKEN ? e
			      : bucket_fail(&job->repository->bucket, ERR_BUSY,
				    "No segment can be replaced while the "
				    "store is being copied.");
}

enum err
stub_mend_run(const struct stub_mend *job)
{
	const char *dir = env_dir(job->env);
	struct stub_mender m = {.job = job};
	enum err e = txn_run_once(job->env, TXN_READ, read_store, &m);

	if (e != ERR_OK && e != ERR_NO_EVENT)
		return repository_blame_store(job->repository, e);
	if (e == ERR_NO_EVENT || !segment_stub_find(dir, &m.segment, &m.stub) ||
	    strcmp(m.stub.blob, job->blob) != 0) {
		block_reader_invalidate(job->env);
		return ERR_OK;
	}
	m.cache = xasprintf("%s/" DATA_CACHE_FOLDER, dir);
	m.folder = xasprintf("%s/" DATA_DOWNLOAD_FOLDER, m.cache);
	e = repository_blame_file(
	    job->repository, m.folder, files_make_dir(m.folder));
	if (e == ERR_OK)
		e = mend_stub(&m);
	segment_writer_free(&m.writer);
	record_cursor_close(&m.source);
	record_cursor_close(&m.residents);
	segment_transfer_clear(m.cache);
	buf_fini(&m.sources);
	buf_fini(&m.rows);
	buf_fini(&m.lacking);
	buf_fini(&m.block);
	buf_fini(&m.packed);
	free(m.folder);
	free(m.cache);
	return e;
}
