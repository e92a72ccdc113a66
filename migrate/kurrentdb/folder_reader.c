#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/background_task.h"
#include "migrate/kurrentdb/chunk_cursor.h"
#include "migrate/kurrentdb/folder_reader.h"
#include "migrate/kurrentdb/properties.h"

/* A page ends with the event that reaches either limit. */
#define PAGE_EVENTS 8192
#define PAGE_BYTES  (((size_t)4 << 20) - CHUNK_WINDOW)

/* MD5 is slower than decoding, so several chunks are checked at once. */
#define CHECKS 3

#define NO_POSITION UINT64_MAX

struct checksum_job {
	const struct chunk *chunk;
	const atomic_bool *cancel;
	struct background_task task;
	struct folder_error error;
};

struct folder_reader {
	const struct folder *folder;
	struct folder_error *error;
	struct log_position from;
	struct folder_hints hints;
	atomic_bool is_cancelled;

	struct chunk_cursor log;
	size_t next_chunk;
	bool is_at_end;
	bool is_before_20;
	size_t page_bytes;

	/* In use while the log's cursor rests on a commit record. */
	struct chunk_cursor transaction;
	bool is_in_transaction;

	/* The transaction of an append that the end of the log cuts off. */
	uint64_t incomplete;
	uint64_t incomplete_events;

	bool verifies;
	size_t next_check;
	struct checksum_job checks[CHECKS]; /* chunk i has i % CHECKS */
};

static void
run_checksum(void *arg)
{
	struct checksum_job *job = arg;

	chunk_verify(job->chunk, job->cancel, &job->error);
}

static void
start_checksum(struct folder_reader *r, size_t i)
{
	struct checksum_job *job = &r->checks[i % CHECKS];

	job->chunk = &r->folder->chunks[i];
	job->cancel = &r->is_cancelled;
	job->task = (struct background_task){.run = run_checksum, .arg = job};
	if (job->chunk->has_checksum)
		background_task_submit(&job->task, "checksum");
	else
		run_checksum(job);
}

static bool
enter_next_chunk(struct folder_reader *r)
{
	size_t i = r->next_chunk++;
	struct checksum_job *job = &r->checks[i % CHECKS];

	if (!chunk_cursor_open(&r->log, &r->folder->chunks[i], r->error))
		return false;
	if (r->hints.is_checked && r->log.chunk->start <= r->from.commit) {
		r->next_check = r->next_chunk;
		return chunk_cursor_seek(&r->log, r->from.commit);
	}
	if (!r->verifies)
		return true;
	while (r->next_check < i + CHECKS && r->next_check < r->folder->n)
		start_checksum(r, r->next_check++);
	background_task_wait(&job->task);
	if (job->error.code == ERR_OK)
		return true;
	/* A malformed record locates the damage better than a checksum. */
	while (job->error.code == ERR_INVALID && chunk_cursor_has_next(&r->log))
		if (!chunk_cursor_next(&r->log))
			return false;
	*r->error = job->error;
	return false;
}

/*
 * Only the log's last append is checked.  The server shows what is left of an
 * earlier one, and scavenging may remove any of an append's records.  Damage is
 * ignored here, and reported when reading gets there.
 */
static uint64_t
find_incomplete(const struct folder *f, struct chunk_cursor *c)
{
	uint64_t found = NO_POSITION;
	struct folder_error ignored;
	size_t n = f->n;

	while (n > 0 && !f->chunks[n - 1].is_scavenged &&
	       f->chunks[n - 1].records_end == CHUNK_HEADER)
		n--;
	if (n == 0 || f->chunks[n - 1].is_scavenged)
		return NO_POSITION;
	if (chunk_cursor_open(c, &f->chunks[n - 1], &ignored) &&
	    chunk_cursor_seek_last(c) && chunk_cursor_next(c) &&
	    (c->record.flags & (PREPARE_COMMITTED | PREPARE_LAST)) ==
		PREPARE_COMMITTED)
		found = c->record.transaction;
	chunk_cursor_close(c);
	return found;
}

struct folder_reader *
folder_reader_new(const struct folder *folder, struct log_position from,
    bool verifies, struct folder_error *error)
{
	struct folder_reader *r = xcalloc(1, sizeof(*r));

	r->folder = folder;
	r->error = error;
	r->from = from;
	r->verifies = verifies;
	/* It need not be a record's position, so its whole chunk is read. */
	r->next_chunk = r->next_check = folder_find(folder, from.commit);
	r->incomplete = find_incomplete(folder, &r->log);
	return r;
}

void
folder_reader_hint(struct folder_reader *r, struct folder_hints hints)
{
	r->hints = hints;
	r->is_before_20 = hints.is_before_20;
}

void
folder_reader_cancel(struct folder_reader *r)
{
	atomic_store(&r->is_cancelled, true);
}

void
folder_reader_free(struct folder_reader **rp)
{
	struct folder_reader *r = *rp;
	size_t i;

	if (r == NULL)
		return;
	folder_reader_cancel(r);
	for (i = 0; i < CHECKS; i++)
		background_task_wait(&r->checks[i].task);
	chunk_cursor_close(&r->log);
	chunk_cursor_close(&r->transaction);
	free(r);
	*rp = NULL;
}

static bool
fail_for_memory(struct folder_error *error)
{
	return folder_error_set(
	    error, ERR_NO_MEMORY, "not enough memory for a page of events");
}

/* The commit is the prepare itself if it needs none.  Negative: invalid. */
static int64_t
event_number_of(
    const struct log_record *prepare, const struct log_record *commit)
{
	int64_t step = commit == prepare ? 1 : prepare->index;

	if ((prepare->flags & PREPARE_TOMBSTONE) != 0)
		return EVENT_NUMBER_TOMB;
	if (step < 0 || commit->number >= EVENT_NUMBER_TOMB - step)
		return -1;
	return commit->number + step;
}

static void
copy_to_page(struct event_page *page, struct slice *bytes)
{
	const char *copy = page->memory.p + page->memory.n;

	buf_add_slice(&page->memory, *bytes);
	bytes->p = copy;
}

static void
keep_record(
    struct event_page *page, struct migrate_event *ev, struct chunk_cursor *c)
{
	if (c->large.p != NULL) {
		ev->fetched = c->large;
		c->large = (struct buf){0};
		return;
	}
	copy_to_page(page, &ev->line.stream);
	copy_to_page(page, &ev->line.event.type);
	copy_to_page(page, &ev->line.event.data);
	copy_to_page(page, &ev->line.event.metadata);
}

static bool
adapt_record(struct migrate_event *ev, const struct chunk_cursor *c)
{
	bool is_json = (c->record.flags & PREPARE_JSON) != 0;

	if ((c->record.flags & PREPARE_PROPERTIES) == 0) {
		ev->number_width = c->record.version == 0 ? WIDTH_32 : WIDTH_64;
		event_page_adapt(ev, is_json);
	} else if (properties_to_json(&ev->memory, &ev->line.event, is_json)) {
		ev->line.event.metadata = buf_slice(&ev->memory);
		event_set_flags(&ev->line.event, is_json);
	} else {
		return folder_file_refuse(&c->file, c->offset,
		    "the record is damaged: its properties cannot be decoded");
	}
	return !buf_failed(&ev->memory) || fail_for_memory(c->file.error);
}

/* Whether adapt_record() would only set its flags, by parsing its JSON. */
static bool
is_plain(const struct log_record *record)
{
	return record->version > 0 && record->event.data.n > 0 &&
	       (record->flags & PREPARE_PROPERTIES) == 0 &&
	       !slice_starts(record->stream, "$");
}

/* Add the cursor's prepare, which the log's record commits, if it is wanted. */
static bool
add_prepare(
    struct folder_reader *r, struct chunk_cursor *c, struct event_page *page)
{
	struct log_position at = {r->log.record.position, c->record.position};
	size_t before = page->memory.n;
	struct migrate_event *ev;

	if ((c->record.flags & (PREPARE_DATA | PREPARE_TOMBSTONE)) == 0 ||
	    log_position_is_before(at, r->from))
		return true;
	ev = &page->events[page->n++];
	*ev = (struct migrate_event){.at = at,
	    .line = {.stream = c->record.stream, .event = c->record.event}};
	ev->line.event.number = event_number_of(&c->record, &r->log.record);
	if (ev->line.event.number < 0)
		return folder_file_refuse(&c->file, c->offset,
		    "the record is damaged: its event number is out of range");
	keep_record(page, ev, c);
	if (!(r->hints.skips_flags && is_plain(&c->record)) &&
	    !adapt_record(ev, c))
		return false;
	r->page_bytes +=
	    page->memory.n - before + ev->fetched.n + ev->memory.size;
	return true;
}

static bool
enter_transaction(struct folder_reader *r)
{
	uint64_t start = r->log.record.transaction;
	const struct chunk *chunk =
	    &r->folder->chunks[folder_find(r->folder, start)];

	r->is_in_transaction = true;
	return (r->transaction.chunk == chunk ||
		   chunk_cursor_open(&r->transaction, chunk, r->error)) &&
	       chunk_cursor_seek(&r->transaction, start);
}

/* Scavenging may have removed any prepare, including the first and the last. */
static bool
step_in_transaction(struct folder_reader *r, struct event_page *page)
{
	const struct log_record *commit = &r->log.record;
	struct chunk_cursor *c = &r->transaction;

	if (!chunk_cursor_has_next(c)) {
		r->is_in_transaction = c->chunk != r->log.chunk;
		return !r->is_in_transaction ||
		       chunk_cursor_open(c, c->chunk + 1, r->error);
	}
	if (!chunk_cursor_next(c))
		return false;
	r->is_in_transaction = c->record.position < commit->position;
	if (!r->is_in_transaction ||
	    c->record.transaction != commit->transaction)
		return true;
	r->is_in_transaction = (c->record.flags & PREPARE_LAST) == 0;
	return add_prepare(r, c, page);
}

/* No backup may have the end of the log, so say how to do without it. */
static bool
advise_truncation(struct folder_reader *r)
{
	const struct chunk *chunk = r->log.chunk;
	const uint64_t position = chunk->start + r->log.offset - CHUNK_HEADER;
	const size_t n = strlen(r->error->why);

	if (r->error->code == ERR_INVALID && !chunk->has_checksum)
		snprintf(r->error->why + n, sizeof(r->error->why) - n,
		    ". To give up the last %" PRIu64
		    " bytes of the log, which may "
		    "hold acknowledged events, write %" PRIu64
		    " to truncate.chk "
		    "as a little-endian 64-bit integer",
		    r->folder->end - position, position);
	return false;
}

static bool
step_in_log(struct folder_reader *r, struct event_page *page)
{
	const struct log_record *record = &r->log.record;

	if (r->log.chunk == NULL || !chunk_cursor_has_next(&r->log)) {
		r->is_at_end = r->next_chunk == r->folder->n;
		return r->is_at_end || enter_next_chunk(r);
	}
	if (!chunk_cursor_next(&r->log))
		return advise_truncation(r);
	r->is_at_end = record->position >= r->folder->end;
	if (r->is_at_end || record->position < r->from.commit)
		return true;
	if (record->type == LOG_RECORD_SYSTEM)
		r->is_before_20 = record->is_old_epoch;
	if (record->type == LOG_RECORD_COMMIT)
		return enter_transaction(r);
	if ((record->flags & PREPARE_COMMITTED) == 0)
		return true;
	if (record->transaction != r->incomplete)
		return add_prepare(r, &r->log, page);
	r->incomplete_events++;
	return true;
}

static bool
step_forward(struct folder_reader *r, struct event_page *page)
{
	if (atomic_load(&r->is_cancelled))
		return folder_error_set(
		    r->error, ERR_UNAVAILABLE, "interrupted");
	if (r->is_in_transaction)
		return step_in_transaction(r, page);
	return step_in_log(r, page);
}

static bool
fill_page(struct folder_reader *r, struct event_page *page)
{
	bool ok = true;

	/* Slices will point into its memory, so that must not move. */
	page->events = malloc(PAGE_EVENTS * sizeof(*page->events));
	if (page->events == NULL ||
	    !buf_reserve(&page->memory, PAGE_BYTES + CHUNK_WINDOW))
		return fail_for_memory(r->error);
	r->page_bytes = 0;
	while (ok && !r->is_at_end && page->n < PAGE_EVENTS &&
	       r->page_bytes < PAGE_BYTES)
		ok = step_forward(r, page);
	return ok;
}

bool
folder_reader_next(struct folder_reader *r, struct event_page *page)
{
	*page = (struct event_page){0};
	if (r->from.commit > r->folder->end)
		return folder_error_set(r->error, ERR_INVALID,
		    "the log in %s ends at %" PRIu64 ", but an earlier run "
		    "reached %" PRIu64 ", so this is an older copy or another "
		    "server's folder",
		    r->folder->path, r->folder->end, r->from.commit);
	if ((!r->is_at_end && !fill_page(r, page)) ||
	    (r->is_at_end && !folder_check_unchanged(r->folder, r->error))) {
		event_page_fini(page);
		return false;
	}
	page->is_before_20 = r->is_before_20;
	if (page->n > 0)
		event_page_set_next(page);
	return true;
}

uint64_t
folder_reader_incomplete(const struct folder_reader *r)
{
	return r->incomplete_events;
}
