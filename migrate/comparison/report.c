#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/logging/log.h"
#include "migrate/comparison/comparer.h"
#include "migrate/comparison/report.h"

#define MAX_LINES 1000 /* in each list */

enum list { LIST_STREAMS, LIST_NUMBERS, LIST_APART, LIST_EXPIRED };

struct report {
	const char *peer; /* what it is called */
	struct finding **sorted;
	size_t n;
	bool has[DIFFERENCE_KINDS]; /* among those that count */
};

static int
compare_names(const void *a, const void *b)
{
	return slice_order((*(struct finding *const *)a)->name,
	    (*(struct finding *const *)b)->name);
}

static enum list
list_of(const struct difference *d)
{
	if (d->is_apart)
		return d->kind == DIFFERENCE_EXPIRED_HERE ? LIST_EXPIRED
							  : LIST_APART;
	return d->kind == DIFFERENCE_POSITION ||
		       d->kind == DIFFERENCE_INDEX_NUMBER
		   ? LIST_NUMBERS
		   : LIST_STREAMS;
}

static void
print_cause(const struct report *r, const struct difference *d)
{
	static const char *const of_event[DIFFERENCE_KINDS] = {
	    [DIFFERENCE_MISSING] = "is missing here",
	    [DIFFERENCE_ONLY_HERE] = "can be read only here",
	    [DIFFERENCE_CONTENT] = "is different here",
	    [DIFFERENCE_DAMAGED] = "is incomplete here",
	    [DIFFERENCE_ERASED_HERE] = "is erased only here",
	    [DIFFERENCE_EXPIRED_HERE] = "has expired only here",
	    [DIFFERENCE_LINK] =
		"is a link into a stream that fewer may read, which KurrentDB "
		"resolves for all readers of the link"};

	if (of_event[d->kind] != NULL)
		printf("event %" PRId64 " %s", d->number, of_event[d->kind]);
	else if (d->kind == DIFFERENCE_TOMBSTONE_HERE)
		printf("it is deleted for good only here");
	else if (d->kind == DIFFERENCE_TOMBSTONE_THERE)
		printf("it is deleted for good only on %s", r->peer);
	else
		printf("%s has %s", r->peer,
		    d->kind == DIFFERENCE_METADATA
			? "other metadata or another ACL"
			: "another definition, or only one side has it");
}

static void
print_finding(const struct report *r, const struct finding *f)
{
	const struct difference *d = finding_difference(f);
	const bool is_logged = d == &f->logged;
	char name[LOG_QUOTE_SIZE];

	log_quote(name, f->name);
	if (list_of(d) == LIST_NUMBERS) {
		printf("  %" PRIu64 " event%s of %s: another %s\n", f->events,
		    f->events == 1 ? "" : "s", name,
		    d->kind == DIFFERENCE_POSITION ? "position" : "number");
		return;
	}
	printf("%s%s ", d->is_apart ? "  " : "", name);
	if (!is_logged && d->kind == DIFFERENCE_ONLY_HERE && d->number > 0 &&
	    d->number == f->verdict.there_next)
		printf("has %" PRId64 " events on %s and %" PRId64 " here; ",
		    d->number, r->peer, f->verdict.here_next);
	else
		printf("differs; ");
	print_cause(r, d);
	if (is_logged && f->events > 1)
		printf(", and %" PRIu64 " more differ", f->events - 1);
	putchar('\n');
}

/* Returns how many it has. */
static uint64_t
print_list(const struct report *r, enum list list, const char *heading)
{
	uint64_t n = 0;
	size_t i;

	for (i = 0; i < r->n; i++) {
		if (list_of(finding_difference(r->sorted[i])) != list)
			continue;
		if (n++ == 0 && heading != NULL)
			puts(heading);
		if (n <= MAX_LINES)
			print_finding(r, r->sorted[i]);
	}
	if (n > MAX_LINES)
		printf("and %" PRIu64 " more\n", n - MAX_LINES);
	return n;
}

static void
advise_copy(const struct report *r)
{
	if (r->has[DIFFERENCE_ONLY_HERE] || r->has[DIFFERENCE_TOMBSTONE_HERE])
		puts("If this store has more than the source, something is "
		     "already writing to it.\n"
		     "That is expected once your writers have switched over.  "
		     "Otherwise the source has\n"
		     "scavenged or lost those events: start over with an empty "
		     "data folder.");
	if (r->has[DIFFERENCE_DAMAGED])
		puts("Incomplete events were copied over HTTP, which returns "
		     "neither hidden data nor\n"
		     "binary metadata.  To get every byte, migrate over gRPC "
		     "into an empty data folder.");
	if (r->has[DIFFERENCE_MISSING] || r->has[DIFFERENCE_CONTENT])
		puts(
		    "To copy the missing events, make rillctl read the source "
		    "from the start: give it\n"
		    "a different URL for the server, such as its IP address.  "
		    "An event that is\n"
		    "different here was written here first, or has been "
		    "erased there since.  If you do\n"
		    "not want to keep it, erase it here, or start over with an "
		    "empty data folder.");
}

static void
collect(struct report *r, const struct findings *all)
{
	const struct difference *d;
	size_t i;

	r->sorted = xcalloc(all->n + 1, sizeof(struct finding *));
	for (i = 0; i < all->n; i++)
		if ((d = finding_difference(all->all[i])) != NULL) {
			r->sorted[r->n++] = all->all[i];
			r->has[d->kind] = r->has[d->kind] || !d->is_apart;
		}
	qsort(r->sorted, r->n, sizeof(struct finding *), compare_names);
}

uint64_t
comparison_report(const struct comparer *c)
{
	const struct findings *all = &c->scope.findings;
	const bool is_mirrored = scope_is_mirrored(&c->scope);
	struct report r = {
	    .peer = is_mirrored ? "the other server" : "the source"};
	uint64_t differ;

	collect(&r, all);
	differ = print_list(&r, LIST_STREAMS, NULL);
	differ += print_list(
	    &r, LIST_NUMBERS, "numbers that differ from the source's:");
	printf("%" PRId64 " streams compared, %s%" PRIu64 " differ\n",
	    MAX((int64_t)c->head.place.streams + c->streams_before, 0),
	    all->is_incomplete ? "more than " : "", differ);
	if (print_list(&r, LIST_APART,
		"not counted, since each server makes these by itself:") > 0 &&
	    is_mirrored)
		puts("Where a projection's output differs, as after it was "
		     "deleted here, "
		     "reset that\nprojection on the other server.");
	print_list(&r, LIST_EXPIRED,
	    "not counted, but readable on the other server until $maxAge has "
	    "passed again, since their times there are new:");
	if (all->lacks_output)
		puts("Projections have written to more streams, which were not "
		     "compared.");
	if (c->scope.has_own_streams)
		puts(
		    "Streams that only this store has were not counted: it may "
		    "be in use.");
	if (r.has[DIFFERENCE_ERASED_HERE])
		printf(
		    "What was erased here can still be read on %s.\n", r.peer);
	if (!is_mirrored)
		advise_copy(&r);
	free(r.sorted);
	return differ + all->is_incomplete;
}
