#include "config.h"

#include <inttypes.h>
#include <sys/param.h>

#include "lib/clock.h"
#include "lib/config/conf.h"
#include "migrate/history/continuity.h"
#include "migrate/history/history.h"
#include "migrate/history/pairing.h"
#include "migrate/history/removals.h"
#include "migrate/history/survivors.h"
#include "migrate/migration.h"
#include "migrate/options.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"

/* The source's clock may be ahead, and then $maxAge hides more there. */
#define SKEW_TICKS (INT64_C(5) * CLOCK_TICKS_PER_S)

struct run {
	int64_t from, to;
};

struct alignment {
	struct migration *migration;
	const struct survivors *request;
	struct buf runs; /* of numbers that readers there do not get */
	bool is_in_run;
	struct settings_limits limits; /* there, after those were read */
	struct removals removals;

	/* For read_time(). */
	int64_t number, created;
};

static enum err
refuse(struct alignment *a, int64_t number, const char *how)
{
	char quoted[LOG_QUOTE_SIZE];

	return history_refuse(a->migration,
	    "event %" PRId64
	    " of %s %s.  Hide it there with $tb, or move into an empty store",
	    number, log_quote(quoted, a->request->stream), how);
}

static bool
would_be_copied(const struct selection *selection, const struct event_line *l)
{
	const char *why;

	return l->event.created >= selection->filter.since &&
	       selection_fits(selection, l->stream, &l->event, &why);
}

static enum err
note_pair(void *arg, const struct pair *p)
{
	struct alignment *a = arg;
	const bool was_in_run = a->is_in_run;

	a->is_in_run = p->there == NULL;
	if (p->is_here && p->there != NULL)
		return a->request->is_guess ? ERR_TAKEN : ERR_OK;
	if (p->there != NULL)
		return would_be_copied(
			   &a->migration->selection, &p->there->line)
			   ? refuse(a, p->number,
				 "has been scavenged here, but the source "
				 "shows "
				 "it again")
			   : ERR_OK;
	if (was_in_run)
		((struct run *)(void *)(a->runs.p + a->runs.n))[-1].to =
		    p->number;
	else
		buf_add(&a->runs, &(struct run){p->number, p->number},
		    sizeof(struct run));
	return buf_error(&a->runs);
}

/* $maxCount hides by the newest event, which is read last. */
static enum err
set_limits(struct alignment *a, const struct settings *s)
{
	const struct lookup l = history_lookup(a->migration);
	struct event_page page = {0};
	const enum err e = s->max_count == 0
			       ? ERR_OK
			       : lookup_newest(&l, a->request->stream, &page);
	const int64_t last =
	    page.n > 0 ? page.events[0].line.event.number : EVENT_NUMBER_NONE;

	a->limits = settings_limits(
	    s, MIN(last, INT64_MAX - 1), clock_now_ticks() + SKEW_TICKS);
	if (e == ERR_DELETED)
		a->limits.first = INT64_MAX;
	event_page_fini(&page);
	return e == ERR_DELETED ? ERR_OK : e;
}

/* What is missing counts only if the limits were the same before and after. */
static enum err
find_runs(struct alignment *a)
{
	const struct pairing pairing = {.stream = a->request->stream,
	    .from = a->request->from,
	    .to = a->request->to,
	    .each = note_pair,
	    .arg = a};
	struct source_limits before, after = {.metadata = INT64_MIN};
	enum err e;

	do {
		before = after;
		buf_reset(&a->runs);
		a->is_in_run = false;
		if ((e = pairing_run(a->migration, &pairing)) != ERR_OK ||
		    a->runs.n == 0 ||
		    (e = history_find_limits(
			 a->migration, pairing.stream, &after)) != ERR_OK)
			return e;
	} while (before.metadata != after.metadata ||
		 before.defaults != after.defaults);
	return set_limits(a, &after.settings);
}

/* A txn_body_f. */
static enum err
read_time(struct txn *tx, void *arg)
{
	struct alignment *a = arg;
	struct stream_record r;
	enum err e = tbl_streams_get(tx, a->request->stream, &r);

	a->created = INT64_MIN;
	if (e == ERR_OK)
		e = tbl_events_created(tx, r.id, a->number, &a->created);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
add_removal(void *arg, const struct pair *p)
{
	struct alignment *a = arg;
	enum err e;

	a->number = p->number;
	if (a->limits.oldest != INT64_MIN &&
	    ((e = history_read_store(a->migration, read_time, a)) != ERR_OK ||
		a->created < a->limits.oldest))
		return e;
	if (a->request->is_guess && !a->migration->context.is_preserving)
		return refuse(a, p->number,
		    "is here, but the source has scavenged it, or never had "
		    "it");
	return removals_add(
	    &a->removals, (struct removal){.position = p->position});
}

static enum err
remove_runs(struct alignment *a)
{
	const struct run *run = (const void *)a->runs.p;
	struct pairing pairing = {.stream = a->request->stream,
	    .is_local = true,
	    .each = add_removal,
	    .arg = a};
	size_t i;
	enum err e = ERR_OK;

	for (i = 0; i < a->runs.n / sizeof(*run) && e == ERR_OK; i++) {
		pairing.from = MAX(run[i].from, a->limits.first);
		pairing.to = run[i].to;
		e = pairing_run(a->migration, &pairing);
	}
	return e == ERR_OK ? continuity_commit(a->migration, &a->removals) : e;
}

enum err
survivors_align(struct migration *m, const struct survivors *request)
{
	struct alignment a = {.migration = m,
	    .request = request,
	    .removals.dir = m->options->conf->data};
	enum err e = find_runs(&a);

	if (e == ERR_OK)
		e = remove_runs(&a);
	removals_fini(&a.removals);
	buf_fini(&a.runs);
	return e;
}
