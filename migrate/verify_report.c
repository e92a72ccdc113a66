#include "config.h"

#include <inttypes.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/logging/log.h"
#include "migrate/kurrentdb/event_page.h"
#include "migrate/selection.h"
#include "migrate/verify_report.h"
#include "store/bdb/tables/streams.h"
#include "store/process/transaction.h"

/* A stream of the other server. */
struct stream {
	struct slice name; /* after the struct, or the caller's */
	int64_t last;      /* the greatest number there */
	int64_t since;     /* from this one on they came in this run */
	uint64_t n, missing;
	int64_t first_missing, first_other, first_damaged; /* -1: none */
	uint64_t more; /* events here alone */
};

/* The lines that are printed. */
struct report {
	struct store *store;
	bool lacks_past;
	enum err error;
	uint64_t streams, differ, with_more, with_errors, with_damage;
};

void
event_diff_fini(struct event_diff *c)
{
	tdestroy(c->streams, free);
}

static int
compare_names(const void *a, const void *b)
{
	return slice_order(
	    ((const struct stream *)a)->name, ((const struct stream *)b)->name);
}

static struct stream *
find_stream(struct event_diff *c, struct slice name)
{
	struct stream key = {.name = name}, *s;
	struct stream **found = tfind(&key, &c->streams, compare_names);

	if (found != NULL)
		return *found;
	s = xcalloc(1, sizeof(*s) + name.n);
	s->name = slice(memcpy(s + 1, name.p, name.n), name.n);
	s->since = INT64_MAX;
	s->last = s->first_missing = s->first_other = s->first_damaged = -1;
	if (tsearch(s, &c->streams, compare_names) == NULL)
		abort(); /* as xcalloc() would */
	return s;
}

void
event_diff_record(
    struct event_diff *c, const struct migrate_event *ev, bool is_past)
{
	int64_t number = ev->line.event.number;
	struct stream *s = find_stream(c, ev->line.stream);

	/* The last page of earlier runs continues into this one. */
	if (is_past && s->since != INT64_MAX && number >= s->since)
		return;
	if (!is_past && number < s->since)
		s->since = number;
	s->n++;
	if (number > s->last)
		s->last = number;
	if (ev->match == MATCH_MISSING && s->missing++ == 0)
		s->first_missing = number;
	if (ev->match == MATCH_DIFFERENT && s->first_other < 0)
		s->first_other = number;
	if (ev->match == MATCH_DAMAGED && s->first_damaged < 0)
		s->first_damaged = number;
}

/* Count the events that the stream has here after the source's. */
static enum err
count_more(struct txn *tx, void *arg)
{
	struct stream *s = arg;
	struct stream_record r;
	enum err e = tbl_streams_get(tx, s->name, &r);

	s->more = 0;
	if (e == ERR_OK && s->n > 0 && r.last > s->last &&
	    !selection_shares(s->name))
		s->more = (uint64_t)(r.last - s->last);
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

static void
print_stream(struct report *p, const struct stream *s)
{
	char name[LOG_QUOTE_SIZE];

	log_quote(name, s->name);
	p->with_errors += s->missing > 0 || s->first_other >= 0;
	p->with_more += s->more > 0;
	p->with_damage += s->first_damaged >= 0;
	if (s->missing > 0 || s->more > 0)
		printf("%s has %" PRIu64 " events on the source and %" PRIu64
		       " here",
		    name, s->n, s->n - s->missing + s->more);
	else if (s->first_other >= 0 || s->first_damaged >= 0)
		printf("%s differs", name);
	else
		return;
	p->differ++;
	if (s->missing > 0)
		printf("; event %" PRId64 " is missing here", s->first_missing);
	if (s->first_other >= 0)
		printf("; event %" PRId64 " is different here", s->first_other);
	if (s->first_damaged >= 0)
		printf(
		    "; event %" PRId64 " is incomplete here", s->first_damaged);
	putchar('\n');
}

static void
print_each(const void *node, VISIT visit, void *arg)
{
	struct stream *s = *(struct stream *const *)node;
	struct report *p = arg;

	if ((visit != postorder && visit != leaf) || p->error != ERR_OK)
		return;
	/* How far it goes there is not known before all of the past is. */
	if (!p->lacks_past || s->since != INT64_MAX)
		p->error = transaction_read(p->store, count_more, s);
	p->streams++;
	print_stream(p, s);
}

enum err
event_diff_print(const struct event_diff *c, struct store *st, bool lacks_past,
    uint64_t *differ)
{
	struct report p = {.store = st, .lacks_past = lacks_past};

	twalk_r(c->streams, print_each, &p);
	if (p.error != ERR_OK)
		return p.error;
	*differ = p.differ;
	printf("%" PRIu64 " streams compared, %" PRIu64 " differ\n", p.streams,
	    *differ);
	if (p.with_more > 0)
		puts("If a stream has more events here, something is already "
		     "writing to this store.\n"
		     "That is expected once your writers have switched over; "
		     "until then, stop it.");
	if (p.with_damage > 0)
		puts("Incomplete events were copied over HTTP, which returns "
		     "neither hidden data nor\n"
		     "binary metadata.  To get every byte, migrate over gRPC "
		     "into an empty data folder.");
	if (p.with_errors > 0)
		puts("To copy the missing events, make rillctl read the source "
		     "from the start: give it\n"
		     "a different URL for the server, such as its IP address.  "
		     "An event that is\n"
		     "different here was written here first and is kept.  If "
		     "you do not want that,\n"
		     "start over with an empty data folder.");
	return ERR_OK;
}
