#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/statvfs.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "lib/varint.h"
#include "store/bdb/layout2/layout2.h"
#include "store/bdb/tables/counters.h"
#include "store/events/block.h"
#include "store/maintenance/convert/convert.h"
#include "store/maintenance/convert/draft.h"
#include "store/maintenance/convert/progress.h"
#include "store/maintenance/convert/transfer.h"
#include "store/maintenance/verify.h"
#include "store/process/job_progress.h"

/* The log between two checkpoints is this part of the old store, in bounds. */
#define STORE_PER_LOG 64
#define MAX_LOG_BYTES ((uint64_t)1 << 30)

/* Beyond that: the file in which the last checkpoint is, and the next one. */
#define EXTRA_LOG_BYTES (2 * (uint64_t)ENV_LOG_FILE_BYTES)

/*
 * Closing a segment takes three times its size and two log files.  That is this
 * many times the smallest one, and so many bytes for the largest.
 */
#define CLOSING_FACTOR    7
#define MAX_CLOSING_BYTES ((uint64_t)448 << 20)

#define SAMPLES 500 /* blocks, to see how well the events pack */

#define MIB(bytes) (((bytes) + (1 << 20) - 1) >> 20)

#define FAIL(c, e, ...) (snprintf((c)->why, sizeof((c)->why), __VA_ARGS__), (e))

struct work {
	struct convert *c;
	struct layout2 *old;
	struct env_options draft;
	struct convert_progress progress;
	uint64_t old_bytes, log_bytes;
	uint64_t events;
	char fault[CONVERT_WHY_SIZE / 2]; /* the first that was found */
};

bool
convert_is_needed(const char *dir)
{
	return draft_is_installing(dir) || layout2_is_in(dir);
}

static enum err
fail_file(struct convert *c, int error)
{
	return files_explain(c->why, sizeof(c->why), c->dir, error);
}

enum err
convert_recover(struct convert *c)
{
	struct layout2 *old = layout2_new(c->dir);
	const enum err e = layout2_recover(old, c->cache_bytes, c->from_backup);

	snprintf(c->why, sizeof(c->why), "%s", layout2_why(old));
	layout2_free(&old);
	if (e == ERR_OK)
		c->from_backup = false;
	return e;
}

/* Add a block's worth of the events from a position on. */
static void
read_sample(struct layout2 *old, uint64_t position, struct buf *records)
{
	struct layout2_row row = {.table = LAYOUT2_ALL};
	unsigned char key[VARINT_MOST];
	struct block_record record;
	enum err e = layout2_seek(
	    old, &row, slice(key, (size_t)(varint_put(key, position) - key)));

	while (e == ERR_OK && records->n < BLOCK_BYTES &&
	       layout2_read_event(old, &row, &record) == ERR_OK) {
		block_add(records, &record);
		e = layout2_next(old, &row);
	}
}

/* The events' packed size, as a part of their plain one. */
static double
sample_packing(struct layout2 *old)
{
	const uint64_t end = layout2_counters(old)->position;
	struct buf records = {0}, packed = {0};
	uint64_t i, plain_bytes = 1, packed_bytes = 1;

	for (i = 0; i < SAMPLES; i++) {
		buf_reset(&records);
		buf_reset(&packed);
		read_sample(old, end * i / SAMPLES, &records);
		if (records.n > 0 && !buf_failed(&records) &&
		    block_pack(&packed, buf_slice(&records)) == ERR_OK &&
		    !buf_failed(&packed)) {
			plain_bytes += records.n;
			packed_bytes += packed.n;
		}
	}
	buf_fini(&records);
	buf_fini(&packed);
	return MIN((double)packed_bytes / (double)plain_bytes, 1.0);
}

/* The other tables stay about as large. */
static uint64_t
bytes_needed(const struct work *w, double packing)
{
	const uint64_t events = layout2_bytes(w->old, LAYOUT2_EVENTS);
	const uint64_t packed = (uint64_t)((double)events * packing);
	const uint64_t all = w->old_bytes - events + packed + w->log_bytes +
			     EXTRA_LOG_BYTES +
			     MIN(CLOSING_FACTOR * packed, MAX_CLOSING_BYTES);

	return all - MIN(draft_bytes(w->c->dir), all - EXTRA_LOG_BYTES);
}

static enum err
check_room(struct work *w)
{
	struct statvfs disk;
	uint64_t has, needs;

	if (statvfs(w->c->dir, &disk) != 0)
		return ERR_OK;
	has = (uint64_t)disk.f_bavail * disk.f_frsize;
	if (has >= bytes_needed(w, 1.0) ||
	    has >= (needs = bytes_needed(w, sample_packing(w->old))))
		return ERR_OK;
	return FAIL(w->c, ERR_DISK_FULL,
	    "Converting the store in %s needs %" PRIu64
	    " MiB of free disk space, but there are only %" PRIu64 " MiB.",
	    w->c->dir, MIB(needs), has >> 20);
}

static enum err
fail_old(struct work *w, enum err e)
{
	return e == ERR_OK ? e : FAIL(w->c, e, "%s", layout2_why(w->old));
}

struct page_check {
	struct work *work;
	uint64_t checked_bytes,
	    table_bytes; /* of the earlier tables; this one */
};

static void
report_pages(void *arg, double done)
{
	const struct page_check *c = arg;

	convert_progress_report(&c->work->progress, PHASE_PAGES,
	    ((double)c->checked_bytes + done * (double)c->table_bytes) /
		(double)(c->work->old_bytes + 1));
}

/* On a damaged page the library might loop, or leave rows out. */
static enum err
check_pages(struct work *w)
{
	struct page_check c = {.work = w};
	enum layout2_table t;
	enum err e = ERR_OK;

	for (t = 0; t < LAYOUT2_TABLES && e == ERR_OK; t++) {
		c.table_bytes = layout2_bytes(w->old, t);
		e = layout2_check_pages(
		    w->old, t, (struct layout2_progress){report_pages, &c});
		c.checked_bytes += c.table_bytes;
	}
	return fail_old(w, e);
}

static enum err
open_old(struct work *w)
{
	enum layout2_table t;
	const enum err e = layout2_open(w->old);

	for (t = 0; t < LAYOUT2_TABLES; t++)
		w->old_bytes += layout2_bytes(w->old, t);
	w->log_bytes = MAX(ENV_LOG_FILE_BYTES,
	    MIN(w->old_bytes / STORE_PER_LOG, MAX_LOG_BYTES));
	return e == ERR_OK ? check_room(w) : fail_old(w, e);
}

/* Afterwards the old store is open, and there is a draft of it. */
static enum err
prepare(struct work *w)
{
	struct convert *c = w->c;
	enum err e;
	int error;

	if (draft_is_current(c->dir)) {
		log_info("convert", "%s: resuming the conversion", c->dir);
		return open_old(w);
	}
	if ((error = draft_remove(c->dir)) != 0)
		return fail_file(c, error);
	if ((e = convert_recover(c)) != ERR_OK || (e = open_old(w)) != ERR_OK)
		return e;
	log_info("convert",
	    "%s: converting the store (%" PRIu64 " MiB) to the new layout",
	    c->dir, MIB(w->old_bytes));
	if ((e = check_pages(w)) != ERR_OK)
		return e;
	return (error = draft_begin(c->dir)) == 0 ? ERR_OK
						  : fail_file(c, error);
}

/* ERR_RECOVERY is how a disk that is full or failing shows. */
static enum err
fail_draft(struct work *w, enum err e)
{
	return FAIL(w->c, e == ERR_RECOVERY ? ERR_IO : e,
	    "The new store in %s cannot be built: %s.", w->draft.dir,
	    err_text(e));
}

static enum err
build(struct work *w)
{
	struct transfer t = {.old = w->old,
	    .segment_bytes = w->c->segment_bytes,
	    .log_bytes = w->log_bytes,
	    .progress = &w->progress};
	enum err e = env_open(&t.env, &w->draft);

	if (e == ERR_RECOVERY) /* the next call starts over */
		draft_remove(w->c->dir);
	if (e == ERR_OK)
		e = transfer_run(&t);
	if (t.env != NULL && env_panicked(t.env))
		env_abandon(&t.env);
	env_close(&t.env);
	w->events = t.events;
	if (e == ERR_OK || layout2_why(w->old)[0] != '\0')
		return fail_old(w, e);
	return fail_draft(w, e);
}

/* A verify_fault_f. */
static void
note_fault(void *arg, const char *sentence)
{
	struct work *w = arg;

	if (w->fault[0] == '\0')
		snprintf(w->fault, sizeof(w->fault), " %s", sentence);
}

/* A verify_progress_f. */
static void
report_rows(void *arg, const struct verify *v)
{
	struct work *w = arg;

	convert_progress_report(
	    &w->progress, PHASE_VERIFY, (double)v->rows / (double)(v->all + 1));
}

static enum err
check_draft(struct work *w)
{
	struct verify own = {
	    .on_fault = note_fault, .on_progress = report_rows, .arg = w};
	struct verify *v = w->c->verify != NULL ? w->c->verify : &own;
	const enum err e = verify_closed(&w->draft, v);

	if (e != ERR_OK)
		return fail_draft(w, e);
	if (v->faults > 0)
		return FAIL(w->c, ERR_CORRUPT,
		    "The store in %s has %" PRIu64 " fault(s).%s", w->c->dir,
		    v->faults, w->fault);
	if (v->events != w->events)
		return FAIL(w->c, ERR_CORRUPT,
		    "The store in %s has %" PRIu64 " events, but only %" PRIu64
		    " of them can be read.",
		    w->c->dir, w->events, v->events);
	return ERR_OK;
}

static enum err
make_draft(struct convert *c)
{
	char *folder = xasprintf("%s/" DATA_CONVERT_FOLDER, c->dir);
	struct work w = {.c = c,
	    .old = layout2_new(c->dir),
	    .draft = {.dir = folder,
		.cache_bytes = c->cache_bytes,
		.recover = true,
		.sync = true}};
	enum err e;

	if (c->mode != CONVERT_TRIAL)
		w.progress.job = job_progress_begin(c->dir, JOB_CONVERT);
	if ((e = prepare(&w)) == ERR_OK && (e = build(&w)) == ERR_OK)
		e = check_draft(&w);
	job_progress_end(&w.progress.job);
	layout2_free(&w.old);
	free(folder);
	return e;
}

/* A trial leaves a draft that was there: it may be the work of hours. */
static enum err
run_trial(struct convert *c)
{
	bool had_draft;
	enum err e;
	int error;

	if (draft_is_installing(c->dir))
		return FAIL(c, ERR_UNAVAILABLE,
		    "The store in %s is being converted: start the node to "
		    "finish that.",
		    c->dir);
	had_draft = draft_is_current(c->dir);
	e = make_draft(c);
	error = had_draft ? 0 : draft_remove(c->dir);
	return e == ERR_OK && error != 0 ? fail_file(c, error) : e;
}

static enum err
convert_store(struct convert *c)
{
	const int64_t began = clock_mono_ms();
	const enum err e = draft_is_installing(c->dir) ? ERR_OK : make_draft(c);
	int error;

	if (e == ERR_CORRUPT)
		draft_remove(c->dir);
	if (e != ERR_OK)
		return e;
	if ((error = draft_install(c->dir, c->mode == CONVERT_KEEP_OLD)) != 0)
		return fail_file(c, error);
	log_info("convert", "%s: converted in %" PRId64 " s", c->dir,
	    (clock_mono_ms() - began) / 1000);
	return ERR_OK;
}

enum err
convert_run(struct convert *c)
{
	int error;

	if (convert_is_needed(c->dir))
		return c->mode == CONVERT_TRIAL ? run_trial(c)
						: convert_store(c);
	if ((error = draft_remove(c->dir)) != 0 ||
	    (error = layout2_remove_strays(c->dir)) != 0)
		return fail_file(c, error);
	return ERR_OK;
}
