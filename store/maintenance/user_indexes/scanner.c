#include "config.h"

#include <sys/param.h>

#include "store/index/user/screen.h"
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
	s->is_cut = false;
	s->bytes = s->batch.written = s->batch.postings.n = 0;
}

static void
add_event(struct scanner *s, const struct indexing_event *ie,
    const enum index_verdict *verdicts)
{
	struct index_record record;
	size_t i;

	s->bytes += event_record_size(ie->event);
	s->batch.end = ie->event->position + 1;
	if (!index_record_init(&record, ie))
		return;
	for (i = 0; i < s->batch.from.n; i++)
		if (verdicts[i] == INDEX_SEES)
			postings_add(
			    &s->batch.postings, s->plan->indexes[i], &record);
		else if (verdicts[i] == INDEX_CANNOT_READ)
			postings_add_unreadable(
			    &s->batch.postings, s->plan->indexes[i], ie);
	index_record_fini(&record);
}

/* All indexes take it, or none does. */
static enum err
screen_event(
    struct scanner *s, struct index_screen *screen, struct scanned_event *found)
{
	const uint64_t position = found->event.position;
	enum index_verdict verdicts[INDEX_PROGRESS_SLOTS];
	size_t i;
	enum err e;

	for (i = 0; i < s->batch.from.n && !s->is_cut; i++) {
		verdicts[i] = INDEX_OMITS;
		if (position >= s->batch.from.slots[i].position &&
		    (e = index_screen_judge(screen, s->plan->indexes[i], found,
			 &verdicts[i])) != ERR_OK)
			return e;
		s->is_cut = verdicts[i] == INDEX_HAS_LOST_RIGHT;
	}
	if (s->is_cut)
		s->batch.end = position;
	else
		add_event(s, &found->of, verdicts);
	return ERR_OK;
}

static bool
has_room(const struct scanner *s)
{
	return !s->is_cut && s->batch.end < s->end &&
	       s->bytes < s->plan->max_bytes &&
	       postings_count(&s->batch.postings) < s->plan->max_postings;
}

/* A txn_body_f.  If it runs again, it goes on after the last event it took. */
static enum err
scan_events(struct txn *tx, void *arg)
{
	struct scanner *s = arg;
	const uint64_t max = s->bytes + BYTES_AT_ONCE;
	struct index_screen screen = {.tx = tx};
	struct scanned_event found;
	enum err e = ERR_OK;

	while (
	    e == ERR_OK && s->bytes < max && has_room(s) &&
	    (e = index_record_scan(tx, s->batch.end, s->end, &found)) == ERR_OK)
		e = screen_event(s, &screen, &found);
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
