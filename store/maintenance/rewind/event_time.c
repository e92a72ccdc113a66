#include "config.h"

#include <sys/param.h>

#include "store/bdb/segments/event_log.h"
#include "store/index/time_runs.h"
#include "store/maintenance/rewind/event_time.h"

#define EVENTS_AT_ONCE 1024

struct run_tour {
	const struct rewind_time *request;
	struct crossing_search search;
};

/* Add the event before a position, or the one from there on. */
static enum err
add_neighbour(struct txn *tx, struct run_tour *t, uint64_t at, bool is_before)
{
	struct block_record r;
	const enum err e = is_before ? event_log_previous(tx, at, &r)
				     : event_log_next(tx, at, &r);
	uint64_t next;

	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	next = block_record_position(&r) + 1;
	if (next > t->search.last.position && next <= t->request->max_end)
		crossing_add(&t->search,
		    (struct time_point){.position = next,
			.time =
			    event_created((const unsigned char *)r.event.p)});
	return ERR_OK;
}

/* Look at both ends of each run of events that are later than the time. */
static enum err
tour_runs(struct txn *tx, struct run_tour *t, const struct time_ranges *later)
{
	uint64_t from, end;
	enum err e = ERR_OK;
	size_t i;

	for (i = 0; e == ERR_OK && i < later->n; i++) {
		from =
		    MAX((uint64_t)later->ranges[i].from, t->request->min_end);
		end =
		    MIN((uint64_t)later->ranges[i].to + 1, t->request->max_end);
		if (from < end &&
		    (e = add_neighbour(tx, t, from, true)) == ERR_OK &&
		    (e = add_neighbour(tx, t, from, false)) == ERR_OK &&
		    (e = add_neighbour(tx, t, end, true)) == ERR_OK)
			e = add_neighbour(tx, t, end, false);
	}
	return e;
}

struct time_search {
	int64_t time;
	uint64_t end;
	int64_t created; /* of the event there */
	uint64_t commit_end;
	bool is_done;
};

/* A commit's events are one tick apart.  A second try just goes on. */
static enum err
search_back(struct txn *tx, void *arg)
{
	struct time_search *s = arg;
	struct block_record r;
	int64_t created;
	enum err e;
	size_t n;

	for (n = 0; n < EVENTS_AT_ONCE && !s->is_done; n++) {
		if ((e = event_log_previous(tx, s->end, &r)) != ERR_OK)
			return e;
		created = event_created((const unsigned char *)r.event.p);
		s->end = block_record_position(&r);
		if (created != s->created - 1)
			s->commit_end = s->end + 1;
		s->created = created;
		s->is_done = created <= s->time;
	}
	return ERR_OK;
}

struct run_choice {
	struct rewind_time *request;
	uint64_t end;
};

/* A txn_body_f: find the end of the run that begins at the true crossing. */
static enum err
choose_run(struct txn *tx, void *arg)
{
	struct run_choice *choice = arg;
	struct rewind_time *q = choice->request;
	struct run_tour tour = {.request = q, .search.time = q->time};
	const struct time_window window = {.since = q->time + 1};
	const struct crossing *c;
	struct time_ranges later;
	enum err e;
	size_t i;

	choice->end = q->max_end;
	if ((e = time_runs_find(tx, &window, &later)) != ERR_OK ||
	    (e = tour_runs(tx, &tour, &later)) != ERR_OK || tour.search.n == 0)
		return e;
	if ((c = crossing_choose(&tour.search, q->why)) == NULL)
		return ERR_INVALID;
	for (i = 0; c->after.position > 0 && i < later.n; i++)
		if ((uint64_t)later.ranges[i].to + 1 >= c->after.position)
			choice->end =
			    MIN(choice->end, (uint64_t)later.ranges[i].to + 1);
	return ERR_OK;
}

enum err
rewind_find_end(struct env *env, struct rewind_time *request, uint64_t *end)
{
	struct run_choice choice = {.request = request};
	struct time_search s = {.time = request->time};
	enum err e;

	*end = request->min_end;
	if (request->max_end <= request->min_end)
		return ERR_OK;
	e = txn_run_once(env, TXN_READ, choose_run, &choice);
	s.end = choice.end;
	while (e == ERR_OK && !s.is_done)
		e = txn_run_once(env, TXN_READ, search_back, &s);
	if (s.is_done)
		*end = MAX(*end, s.commit_end);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}
