#include "config.h"

#include <stdlib.h>
#include <sys/param.h>

#include "lib/memory_limit.h"
#include "lib/terminal/text.h"
#include "migrate/batches.h"
#include "migrate/migration.h"
#include "store/maintenance/import/batch.h"
#include "store/maintenance/import/positions.h"
#include "store/process/role.h"
#include "store/process/store.h"

#define MAX_REPORTED 100 /* events that are named one by one */

/*
 * KurrentDB's log continues after its last visible event, and a reader may hold
 * a position there.  New events start a whole chunk further on.
 */
#define END_MARGIN (UINT64_C(256) << 20)

/* A batch that is written in bulk takes this part of the memory, at most. */
#define MEMORY_PER_BATCH 16
#define MAX_LOAD_BYTES   ((uint64_t)128 << 20)

bool
batches_may_report(struct migration *m)
{
	if (++m->reported > MAX_REPORTED)
		return false;
	ctl_progress_end(&m->progress);
	return true;
}

/* Report which events of the batch contradict the store. */
static void
report_refusals(struct migration *m)
{
	const char *why;
	size_t i;

	for (i = 0; i < import_batch_count(m->flight.batch); i++)
		if ((why = import_batch_refusal(m->flight.batch, i)) != NULL) {
			m->refused++;
			if (batches_may_report(m))
				ctl_text_fail(0, "not copied: %s", why);
		}
}

/* Tests make segments tiny with RILL_SEGMENT_BYTES. */
static void
plan_load(struct migration *m)
{
	const char *bytes = getenv("RILL_SEGMENT_BYTES");

	if (!m->defers_ids || m->context.folder == NULL ||
	    role_has_peers(store_role(m->context.store)))
		return;
	m->defers_correlation = true;
	m->load_bytes =
	    (size_t)MIN(bytes != NULL ? strtoull(bytes, NULL, 10)
				      : memory_limit() / MEMORY_PER_BATCH,
		MAX_LOAD_BYTES);
}

static void
begin_batch(struct migration *m)
{
	m->batch = import_batch_new(true);
	if (m->defers_ids)
		import_batch_defer_ids(m->batch);
	if (m->load_bytes > 0)
		import_batch_load(
		    m->batch, m->load_bytes, m->defers_correlation);
}

/* Have the batch preserve numbers, and record how far the move has come. */
static void
describe_move(struct migration *m)
{
	struct import_move move = {.floor = m->checkpoint.end};

	if (m->context.folder != NULL &&
	    migrate_source_end(m->source) > move.floor + END_MARGIN)
		move.floor = migrate_source_end(m->source);
	if (!m->context.is_rill)
		move.floor += END_MARGIN;
	move.move.has_offsets = !m->context.is_rill;
	if (m->context.is_rill)
		numbering_describe(&m->indexes.header, &move);
	migrate_checkpoint_describe(&m->checkpoint, &move.move);
	import_batch_preserve(m->batch, &move);
}

static void
write_in_flight(void *arg)
{
	struct migration *m = arg;
	struct batch_in_flight *f = &m->flight;

	f->outcome =
	    import_write(m->context.store, f->batch, &m->counts, f->why);
}

/* Wait until the batch in flight is written.  The caller frees *done. */
static enum err
await_batch(struct migration *m, struct import_batch **done)
{
	struct batch_in_flight *f = &m->flight;

	if ((*done = f->batch) == NULL)
		return ERR_OK;
	background_task_wait(&f->task);
	if (f->outcome == ERR_OK) {
		report_refusals(m);
	} else {
		/* It ends the migration, so MAX_REPORTED does not apply. */
		ctl_progress_end(&m->progress);
		ctl_text_fail(0, "%s", f->why);
	}
	f->batch = NULL;
	return f->outcome;
}

enum err
batches_send(struct migration *m)
{
	struct batch_in_flight *f = &m->flight;
	struct import_batch *done;
	enum err e = await_batch(m, &done);

	if (e == ERR_OK &&
	    (import_batch_count(m->batch) > 0 || m->has_unwritten)) {
		m->has_unwritten = false;
		if (m->checkpoint.is_in_move)
			describe_move(m);
		anchor_encode(&m->history.anchor, &f->mark);
		import_batch_mark(m->batch, &f->mark);
		f->batch = m->batch;
		begin_batch(m);
		f->task =
		    (struct background_task){.run = write_in_flight, .arg = m};
		if (m->defers_ids)
			background_task_submit(&f->task, "import");
		else
			write_in_flight(m);
	}
	import_batch_free(&done);
	return e;
}

enum err
batches_write(struct migration *m)
{
	struct import_batch *done = NULL;
	enum err e = batches_send(m);

	if (e == ERR_OK)
		e = await_batch(m, &done);
	import_batch_free(&done);
	return e;
}

void
batches_begin(struct migration *m)
{
	plan_load(m);
	m->flight.mark.source = migrate_checkpoint_mark(&m->checkpoint);
	begin_batch(m);
}

void
batches_end(struct migration *m)
{
	import_batch_free(&m->batch);
	await_batch(m, &m->batch);
	import_batch_free(&m->batch);
}

enum err
batches_check(const struct migration *m)
{
	char why[IMPORT_WHY_SIZE];
	const enum err e =
	    m->flight.mark.serial == 0
		? ERR_OK
		: import_check_mark(m->context.store, &m->flight.mark, why);

	if (e != ERR_OK)
		ctl_text_fail(0, "%s", why);
	return e;
}
