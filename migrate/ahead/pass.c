#include "config.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/terminal/text.h"
#include "migrate/ahead/log_diff.h"
#include "migrate/ahead/pass.h"
#include "migrate/history/removals.h"
#include "migrate/kurrentdb/folder.h"
#include "migrate/migration.h"
#include "migrate/options.h"
#include "store/bdb/move_ahead.h"
#include "store/process/transaction.h"

struct ahead_pass {
	struct store *store;
	struct move_ahead row;
	struct folder folder; /* as it was when the pass began */
	bool *is_changed;     /* for each of its chunks */
	size_t changed;
	bool is_in_step; /* the store agrees with those too */
	struct log_diff diff;
	struct removals removals;
};

static enum err
report_store_error(enum err e)
{
	if (e != ERR_OK)
		ctl_text_fail(
		    0, "the store's list of copied chunks: %s", err_text(e));
	return e;
}

static struct slice
checksum_of(const struct chunk *c)
{
	return slice(c->checksum, sizeof(c->checksum));
}

/* A transaction_f. */
static enum err
find_changed_chunks(struct txn *tx, void *arg)
{
	struct ahead_pass *p = arg;
	const struct chunk *c;
	size_t i;
	enum err e = tbl_move_get(tx, &p->diff.move);

	p->changed = 0;
	if (e != ERR_OK || p->diff.move.end == 0)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	for (i = 0; i < p->folder.n; i++) {
		c = &p->folder.chunks[i];
		if (c->start > p->diff.move.end)
			break;
		e = move_ahead_find_chunk(
		    tx, (uint32_t)c->first, checksum_of(c));
		if (e != ERR_OK && e != ERR_NO_EVENT)
			return e;
		p->is_changed[i] = e == ERR_NO_EVENT;
		p->changed += p->is_changed[i];
	}
	return ERR_OK;
}

/* A transaction_f. */
static enum err
write_checksums(struct txn *tx, void *arg)
{
	struct ahead_pass *p = arg;
	const struct chunk *c;
	size_t i;
	enum err e = move_ahead_put(tx, &p->row);

	for (i = 0; i < p->folder.n && e == ERR_OK; i++) {
		c = &p->folder.chunks[i];
		if (c->has_checksum && (p->is_in_step || !p->is_changed[i]))
			e = move_ahead_put_chunk(
			    tx, (uint32_t)c->first, checksum_of(c));
	}
	return e;
}

/*
 * The events of an explicit transaction stand at its commit, up to a span after
 * their records.  There they take a position each, and push later events on by
 * less than another span.  So do the few that Rill writes itself, for which a
 * sixteenth of a chunk is ample.
 */
static enum err
compare_changed_chunks(struct ahead_pass *p)
{
	const struct chunk *c = p->folder.chunks;
	const uint64_t shift = p->row.span + c->end / (c->last + 1) / 16;
	struct log_range range = {.margin = shift};
	size_t i;
	enum err e = ERR_OK;

	for (i = 0; i < p->folder.n && e == ERR_OK; i++, c++) {
		if (!p->is_changed[i])
			continue;
		if (range.end > 0 && c->start > range.end + shift) {
			e = log_diff_compare(&p->diff, range);
			range.end = 0;
		}
		if (range.end == 0)
			range.start = c->start;
		range.end = c->end + p->row.span + shift;
	}
	if (e == ERR_OK)
		e = log_diff_compare(&p->diff, range);
	return e == ERR_OK ? log_diff_check_tail(&p->diff) : e;
}

/* The folder may be mounted elsewhere now: its checksums identify it. */
static enum err
resume_earlier_pass(struct migration *m, struct ahead_pass *p)
{
	const struct move *move = &p->diff.move;
	enum err e = ERR_OK;

	if (guid_cmp(&move->selection, &m->checkpoint.selection) != 0) {
		ctl_text_fail(0, "give the same --stream and --since as with "
				 "the first --ahead");
		return ERR_INVALID;
	}
	if (p->folder.end <= move->end)
		return log_diff_refuse(&p->diff,
		    "it ends at %" PRIu64 ", and the copy has reached %" PRIu64,
		    p->folder.end, move->end);
	if (p->changed > 0) {
		printf("comparing %zu chunk file%s that changed since the last "
		       "pass\n",
		    p->changed, p->changed == 1 ? "" : "s");
		e = compare_changed_chunks(p);
	}
	m->checkpoint.exists = m->checkpoint.is_in_move = true;
	memcpy(m->checkpoint.cursor, move->checkpoint,
	    sizeof(m->checkpoint.cursor));
	m->context.reading.checked =
	    event_page_position(move->checkpoint).commit;
	return e;
}

static enum err
list_folder(const struct migration *m, struct ahead_pass *p)
{
	struct folder_error error;

	if (m->options->ahead ? !folder_open_running(
				    &p->folder, m->folder, UINT64_MAX, &error)
			      : !folder_open(&p->folder, m->folder, &error)) {
		ctl_text_fail(0, "%s", error.why);
		return error.code;
	}
	p->is_changed = xcalloc(p->folder.n + 1, sizeof(*p->is_changed));
	if (p->folder.n > 0)
		p->row.chunks = MAX(p->row.chunks,
		    (uint32_t)p->folder.chunks[p->folder.n - 1].first + 1);
	if (p->store == NULL)
		return ERR_OK;
	return report_store_error(
	    transaction_read(p->store, find_changed_chunks, p));
}

/* A last pass that was broken off may have gone beyond the closed chunks. */
static uint64_t
choose_limit(const struct ahead_pass *p)
{
	const struct folder *f = &p->folder;
	const size_t open = folder_find(f, f->end);
	const uint64_t closed = open < f->n ? f->chunks[open].start : f->end;

	return p->diff.move.end > 0 && closed <= p->diff.move.end ? f->end
								  : closed;
}

enum err
ahead_pass_begin(struct migration *m)
{
	struct migrate_context *c = &m->context;
	struct move_ahead row = {.is_before_20 = true};
	struct ahead_pass *p;
	enum err e = ERR_NO_EVENT;
	bool is_first;

	if (c->folder != NULL && c->store != NULL)
		e = transaction_read(c->store, move_ahead_get, &row);
	is_first = e == ERR_NO_EVENT;
	if (e != ERR_OK && !is_first)
		return report_store_error(e);
	if (is_first && !m->options->ahead)
		return ERR_OK;
	c->pass = p = xcalloc(1, sizeof(*p));
	*p = (struct ahead_pass){.store = c->store,
	    .row = row,
	    .diff = {.migration = m, .removals = &p->removals},
	    .removals.dir = m->options->conf->data};
	c->reading = (struct folder_reading){.is_running = m->options->ahead,
	    .limit = UINT64_MAX,
	    .is_before_20 = row.is_before_20};
	m->preflight.is_before_20 = row.is_before_20;
	if ((e = list_folder(m, p)) != ERR_OK)
		return e;
	if (is_first && p->diff.move.end > 0) {
		ctl_text_fail(0, "--ahead needs an empty store, and this one "
				 "has been migrated into without it");
		return ERR_INVALID;
	}
	if (p->diff.move.end > 0)
		e = resume_earlier_pass(m, p);
	c->reading.limit = choose_limit(p);
	return e;
}

/* It is doubled, so that the row is rarely written. */
static enum err
record_span(void *pass, const struct event_page *page)
{
	struct ahead_pass *p = pass;
	uint64_t span = 0;
	size_t i;

	for (i = 0; i < page->n; i++)
		span = MAX(span,
		    page->events[i].at.commit - page->events[i].at.prepare);
	if (span <= p->row.span)
		return ERR_OK;
	p->row.span = MAX(span, 2 * p->row.span);
	return report_store_error(
	    transaction_write(p->store, move_ahead_put, &p->row));
}

enum err
ahead_pass_record(struct migration *m)
{
	struct ahead_pass *p = m->context.pass;

	if (p == NULL || p->store == NULL)
		return ERR_OK;
	if (m->options->ahead && !m->context.is_preserving) {
		ctl_text_fail(0, "--ahead needs a store to which no "
				 "application has appended");
		return ERR_INVALID;
	}
	p->row.is_before_20 = m->preflight.is_before_20;
	m->context.reading.on_page = record_span;
	m->context.reading.arg = p;
	return report_store_error(
	    transaction_write(p->store, write_checksums, p));
}

enum err
ahead_pass_finish(struct migration *m)
{
	struct ahead_pass *p = m->context.pass;
	enum err e;

	if (p == NULL || p->store == NULL)
		return ERR_OK;
	m->context.reading.on_page = NULL;
	e = removals_apply(&p->removals, p->store, &m->progress);
	if (p->removals.n > 0)
		printf("%" PRIu64 " events removed and %" PRIu64
		       " redacted, as on the source\n",
		    p->removals.counts.removed, p->removals.counts.redacted);
	if (e != ERR_OK)
		return e;
	if (!m->options->ahead)
		return report_store_error(
		    transaction_write(p->store, move_ahead_delete, &p->row));
	printf(
	    "the closed chunks are copied; %.1f MiB of the log follow them\n",
	    (double)(p->folder.end - m->context.reading.limit) / (1 << 20));
	p->is_in_step = p->removals.counts.postponed == 0;
	return report_store_error(
	    transaction_write(p->store, write_checksums, p));
}

void
ahead_pass_free(struct migration *m)
{
	struct ahead_pass *p = m->context.pass;

	if (p == NULL)
		return;
	removals_fini(&p->removals);
	log_diff_fini(&p->diff);
	folder_close(&p->folder);
	free(p->is_changed);
	free(p);
	m->context.pass = NULL;
}
