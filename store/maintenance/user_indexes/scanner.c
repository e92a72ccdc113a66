#include "config.h"

#include <sys/param.h>

#include "store/maintenance/user_indexes/scanner.h"

#define BYTES_AT_ONCE ((size_t)16 << 20) /* of events, in one transaction */

void
scanner_assign(struct scanner *s, uint64_t begin, uint64_t end)
{
	struct index_progress *from = &s->batch.from;
	size_t i;

	*from = s->plan->from;
	for (i = 0; i < from->n; i++)
		from->slots[i].position = MAX(from->slots[i].position, begin);
	s->begin = s->batch.end = begin;
	s->end = end;
	s->bytes = s->batch.written = s->batch.postings.n = 0;
}

static void
add_event(struct scanner *s, const struct indexing_event *ie)
{
	struct index_record record;
	size_t i;

	s->bytes += event_record_size(ie->event);
	s->batch.end = ie->event->position + 1;
	if (!index_record_init(&record, ie))
		return;
	for (i = 0; i < s->batch.from.n; i++)
		if (ie->event->position >= s->batch.from.slots[i].position)
			postings_add(
			    &s->batch.postings, s->plan->indexes[i], &record);
	index_record_fini(&record);
}

static bool
has_room(const struct scanner *s)
{
	return s->batch.end < s->end && s->bytes < s->plan->max_bytes &&
	       postings_count(&s->batch.postings) < s->plan->max_postings;
}

/* A txn_body_f.  If it runs again, it goes on after the last event it took. */
static enum err
scan_events(struct txn *tx, void *arg)
{
	struct scanner *s = arg;
	const uint64_t max = s->bytes + BYTES_AT_ONCE;
	struct scanned_event found;
	enum err e = ERR_OK;

	while (
	    s->bytes < max && has_room(s) &&
	    (e = index_record_scan(tx, s->batch.end, s->end, &found)) == ERR_OK)
		add_event(s, &found.of);
	if (e == ERR_NO_EVENT)
		s->batch.end = s->end;
	return e == ERR_OK || e == ERR_NO_EVENT ? buf_error(&s->batch.postings)
						: e;
}

enum err
scanner_run_in(struct txn *tx, struct scanner *s)
{
	const enum err e = scan_events(tx, s);

	postings_sort(&s->batch.postings);
	return e;
}

static void
run_scanner(void *arg)
{
	struct scanner *s = arg;

	for (s->outcome = ERR_OK; s->outcome == ERR_OK && has_room(s);)
		s->outcome =
		    s->plan->is_cancelled || !s->plan->proceed(s->plan->arg)
			? ERR_UNAVAILABLE
			: txn_run_once(s->plan->env, TXN_READ, scan_events, s);
	if (s->outcome == ERR_OK)
		postings_sort(&s->batch.postings);
}

void
scanner_start(struct scanner *s)
{
	s->task = (struct background_task){.run = run_scanner, .arg = s};
	if (has_room(s))
		background_task_submit(&s->task, "index-scan");
	else
		run_scanner(s);
}

enum err
scanner_await(struct scanner *s)
{
	background_task_wait(&s->task);
	return s->outcome;
}
