#include "config.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "migrate/kurrentdb/chunk_cursor.h"
#include "migrate/kurrentdb/folder_reader.h"
#include "migrate/kurrentdb/properties.h"

/* A page ends with the event that reaches either limit. */
#define PAGE_EVENTS 8192
#define PAGE_BYTES  (((size_t)4 << 20) - CTL_CURSOR_WINDOW)

/* MD5 is slower than decoding, so several chunks are checked at once. */
#define CHECKS 3

#define NO_POSITION UINT64_MAX

struct checksum_job {
	const struct ctl_chunk *chunk;
	const atomic_bool *cancel;
	pthread_t thread;
	bool is_running;
	struct ctl_fault fault;
};

struct ctl_folder_reader {
	const struct ctl_folder *folder;
	struct ctl_fault *fault;
	struct ctl_position from;
	atomic_bool is_cancelled;

	struct ctl_cursor log;
	size_t next_chunk;
	bool is_at_end;
	bool is_before_20;
	size_t page_bytes;

	/* In use while the log's cursor rests on a commit record. */
	struct ctl_cursor transaction;
	bool is_in_transaction;

	/* The transaction of an append that the end of the log cuts off. */
	uint64_t incomplete;
	uint64_t incomplete_events;

	bool checks_sums;
	size_t next_check;
	struct checksum_job checks[CHECKS]; /* chunk i has i % CHECKS */
};

static void *
run_checksum(void *arg)
{
	struct checksum_job *job = arg;

	ctl_chunk_verify(job->chunk, job->cancel, &job->fault);
	return NULL;
}

static void
start_checksum(struct ctl_folder_reader *r, size_t i)
{
	struct checksum_job *job = &r->checks[i % CHECKS];

	job->chunk = &r->folder->chunks[i];
	job->cancel = &r->is_cancelled;
	job->is_running =
	    job->chunk->has_checksum &&
	    pthread_create(&job->thread, NULL, run_checksum, job) == 0;
	if (!job->is_running)
		run_checksum(job);
}

static void
await_checksum(struct checksum_job *job)
{
	if (job->is_running)
		pthread_join(job->thread, NULL);
	job->is_running = false;
}

static bool
enter_next_chunk(struct ctl_folder_reader *r)
{
	size_t i = r->next_chunk++;
	struct checksum_job *job = &r->checks[i % CHECKS];

	if (!ctl_cursor_open(&r->log, &r->folder->chunks[i], r->fault))
		return false;
	if (!r->checks_sums)
		return true;
	while (r->next_check < i + CHECKS && r->next_check < r->folder->n)
		start_checksum(r, r->next_check++);
	await_checksum(job);
	if (job->fault.error == ERR_OK)
		return true;
	/* A malformed record locates the damage better than a checksum. */
	while (job->fault.error == ERR_INVALID && ctl_cursor_has_next(&r->log))
		if (!ctl_cursor_next(&r->log))
			return false;
	*r->fault = job->fault;
	return false;
}

/*
 * Only the log's last append is checked.  The server shows what is left of an
 * earlier one, and scavenging may remove any of an append's records.  Damage is
 * ignored here, and reported when reading gets there.
 */
static uint64_t
find_incomplete(const struct ctl_folder *f, struct ctl_cursor *c)
{
	uint64_t found = NO_POSITION;
	struct ctl_fault ignored;
	size_t n = f->n;

	while (n > 0 && !f->chunks[n - 1].is_scavenged &&
	       f->chunks[n - 1].records_end == CTL_CHUNK_HEADER)
		n--;
	if (n == 0 || f->chunks[n - 1].is_scavenged)
		return NO_POSITION;
	if (ctl_cursor_open(c, &f->chunks[n - 1], &ignored) &&
	    ctl_cursor_seek_last(c) && ctl_cursor_next(c) &&
	    (c->record.flags & (CTL_LOG_COMMITTED | CTL_LOG_LAST)) ==
		CTL_LOG_COMMITTED)
		found = c->record.transaction;
	ctl_cursor_close(c);
	return found;
}

struct ctl_folder_reader *
ctl_folder_reader_new(const struct ctl_folder *folder, struct ctl_position from,
    bool checks_sums, struct ctl_fault *fault)
{
	struct ctl_folder_reader *r = xcalloc(1, sizeof(*r));

	r->folder = folder;
	r->fault = fault;
	r->from = from;
	r->checks_sums = checks_sums;
	/* It need not be a record's position, so its whole chunk is read. */
	r->next_chunk = r->next_check = ctl_folder_find(folder, from.commit);
	r->incomplete = find_incomplete(folder, &r->log);
	return r;
}

void
ctl_folder_reader_cancel(struct ctl_folder_reader *r)
{
	atomic_store(&r->is_cancelled, true);
}

void
ctl_folder_reader_free(struct ctl_folder_reader **rp)
{
	struct ctl_folder_reader *r = *rp;
	size_t i;

	if (r == NULL)
		return;
	ctl_folder_reader_cancel(r);
	for (i = 0; i < CHECKS; i++)
		await_checksum(&r->checks[i]);
	ctl_cursor_close(&r->log);
	ctl_cursor_close(&r->transaction);
	free(r);
	*rp = NULL;
}

static bool
fail_for_memory(struct ctl_fault *fault)
{
	return ctl_fault_set(
	    fault, ERR_NO_MEMORY, "not enough memory for a page of events");
}

/* The commit is the prepare itself if it needs none.  Negative: invalid. */
static int64_t
event_number_of(
    const struct ctl_log_record *prepare, const struct ctl_log_record *commit)
{
	int64_t step = commit == prepare ? 1 : prepare->index;

	if ((prepare->flags & CTL_LOG_TOMBSTONE) != 0)
		return EVENT_NUMBER_TOMB;
	if (step < 0 || commit->number >= EVENT_NUMBER_TOMB - step)
		return -1;
	return commit->number + step;
}

static void
copy_to_page(struct ctl_part *page, struct slice *bytes)
{
	const char *copy = page->memory.p + page->memory.n;

	buf_add_slice(&page->memory, *bytes);
	bytes->p = copy;
}

static void
keep_record(
    struct ctl_part *page, struct ctl_part_event *ev, struct ctl_cursor *c)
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
adapt_record(struct ctl_part_event *ev, const struct ctl_cursor *c)
{
	bool is_json = (c->record.flags & CTL_LOG_JSON) != 0;

	if ((c->record.flags & CTL_LOG_PROPERTIES) == 0) {
		ev->number_width =
		    c->record.version == 0 ? CTL_WIDTH_32 : CTL_WIDTH_64;
		ctl_part_adapt(ev, is_json);
	} else if (ctl_properties_print(
		       &ev->memory, &ev->line.event, is_json)) {
		ev->line.event.metadata = buf_slice(&ev->memory);
		event_set_flags(&ev->line.event, is_json);
	} else {
		return ctl_file_refuse(&c->file, c->offset,
		    "the record is damaged: its properties cannot be decoded");
	}
	return !buf_failed(&ev->memory) || fail_for_memory(c->file.fault);
}

/* Add the cursor's prepare, which the log's record commits, if it is wanted. */
static bool
add_prepare(
    struct ctl_folder_reader *r, struct ctl_cursor *c, struct ctl_part *page)
{
	struct ctl_position at = {r->log.record.position, c->record.position};
	size_t before = page->memory.n;
	struct ctl_part_event *ev;

	if ((c->record.flags & (CTL_LOG_DATA | CTL_LOG_TOMBSTONE)) == 0 ||
	    ctl_position_is_before(at, r->from))
		return true;
	ev = &page->events[page->n++];
	*ev = (struct ctl_part_event){.at = at,
	    .line = {.stream = c->record.stream, .event = c->record.event}};
	ev->line.event.number = event_number_of(&c->record, &r->log.record);
	if (ev->line.event.number < 0)
		return ctl_file_refuse(&c->file, c->offset,
		    "the record is damaged: its event number is out of range");
	keep_record(page, ev, c);
	if (!adapt_record(ev, c))
		return false;
	r->page_bytes +=
	    page->memory.n - before + ev->fetched.n + ev->memory.size;
	return true;
}

static bool
enter_transaction(struct ctl_folder_reader *r)
{
	uint64_t start = r->log.record.transaction;
	const struct ctl_chunk *chunk =
	    &r->folder->chunks[ctl_folder_find(r->folder, start)];

	r->is_in_transaction = true;
	return (r->transaction.chunk == chunk ||
		   ctl_cursor_open(&r->transaction, chunk, r->fault)) &&
	       ctl_cursor_seek(&r->transaction, start);
}

/* Scavenging may have removed any prepare, including the first and the last. */
static bool
step_in_transaction(struct ctl_folder_reader *r, struct ctl_part *page)
{
	const struct ctl_log_record *commit = &r->log.record;
	struct ctl_cursor *c = &r->transaction;

	if (!ctl_cursor_has_next(c)) {
		r->is_in_transaction = c->chunk != r->log.chunk;
		return !r->is_in_transaction ||
		       ctl_cursor_open(c, c->chunk + 1, r->fault);
	}
	if (!ctl_cursor_next(c))
		return false;
	r->is_in_transaction = c->record.position < commit->position;
	if (!r->is_in_transaction ||
	    c->record.transaction != commit->transaction)
		return true;
	r->is_in_transaction = (c->record.flags & CTL_LOG_LAST) == 0;
	return add_prepare(r, c, page);
}

/* No backup may have the end of the log, so say how to do without it. */
static bool
advise_truncation(struct ctl_folder_reader *r)
{
	const struct ctl_chunk *chunk = r->log.chunk;
	const uint64_t position =
	    chunk->start + r->log.offset - CTL_CHUNK_HEADER;
	const size_t n = strlen(r->fault->why);

	if (r->fault->error == ERR_INVALID && !chunk->has_checksum)
		snprintf(r->fault->why + n, sizeof(r->fault->why) - n,
		    ". To give up the last %" PRIu64
		    " bytes of the log, which may "
		    "hold acknowledged events, write %" PRIu64
		    " to truncate.chk "
		    "as a little-endian 64-bit integer",
		    r->folder->end - position, position);
	return false;
}

static bool
step_in_log(struct ctl_folder_reader *r, struct ctl_part *page)
{
	const struct ctl_log_record *record = &r->log.record;

	if (r->log.chunk == NULL || !ctl_cursor_has_next(&r->log)) {
		r->is_at_end = r->next_chunk == r->folder->n;
		return r->is_at_end || enter_next_chunk(r);
	}
	if (!ctl_cursor_next(&r->log))
		return advise_truncation(r);
	r->is_at_end = record->position >= r->folder->end;
	if (r->is_at_end || record->position < r->from.commit)
		return true;
	if (record->type == CTL_LOG_SYSTEM)
		r->is_before_20 = record->is_old_epoch;
	if (record->type == CTL_LOG_COMMIT)
		return enter_transaction(r);
	if ((record->flags & CTL_LOG_COMMITTED) == 0)
		return true;
	if (record->transaction != r->incomplete)
		return add_prepare(r, &r->log, page);
	r->incomplete_events++;
	return true;
}

static bool
step_forward(struct ctl_folder_reader *r, struct ctl_part *page)
{
	if (atomic_load(&r->is_cancelled))
		return ctl_fault_set(r->fault, ERR_UNAVAILABLE, "interrupted");
	if (r->is_in_transaction)
		return step_in_transaction(r, page);
	return step_in_log(r, page);
}

static bool
fill_page(struct ctl_folder_reader *r, struct ctl_part *page)
{
	bool ok = true;

	/* Slices will point into its memory, so that must not move. */
	page->events = malloc(PAGE_EVENTS * sizeof(*page->events));
	if (page->events == NULL ||
	    !buf_reserve(&page->memory, PAGE_BYTES + CTL_CURSOR_WINDOW))
		return fail_for_memory(r->fault);
	r->page_bytes = 0;
	while (ok && !r->is_at_end && page->n < PAGE_EVENTS &&
	       r->page_bytes < PAGE_BYTES)
		ok = step_forward(r, page);
	return ok;
}

bool
ctl_folder_reader_next(struct ctl_folder_reader *r, struct ctl_part *page)
{
	*page = (struct ctl_part){0};
	if (r->from.commit > r->folder->end)
		return ctl_fault_set(r->fault, ERR_INVALID,
		    "the log in %s ends at %" PRIu64 ", but an earlier run "
		    "reached %" PRIu64 ", so this is an older copy or another "
		    "server's folder",
		    r->folder->path, r->folder->end, r->from.commit);
	if ((!r->is_at_end && !fill_page(r, page)) ||
	    (r->is_at_end &&
		!ctl_folder_check_unchanged(r->folder, r->fault))) {
		ctl_part_fini(page);
		return false;
	}
	page->is_before_20 = r->is_before_20;
	if (page->n > 0)
		ctl_part_set_next(page);
	return true;
}

uint64_t
ctl_folder_reader_incomplete(const struct ctl_folder_reader *r)
{
	return r->incomplete_events;
}
