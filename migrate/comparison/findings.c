#include "config.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "migrate/comparison/findings.h"

/* Projections lag on both sides, and may write as much as applications do. */
#define MAX_OUTPUTS     200
#define OUTPUT_DELAY_MS 5000

void
findings_fini(struct findings *all)
{
	tdestroy(all->by_name, free);
	free(all->all);
	*all = (struct findings){0};
}

static int
compare_names(const void *a, const void *b)
{
	return slice_order(((const struct finding *)a)->name,
	    ((const struct finding *)b)->name);
}

struct finding *
findings_find(const struct findings *all, struct slice name)
{
	const struct finding key = {.name = name};
	struct finding *const *found =
	    tfind(&key, &all->by_name, compare_names);

	return found == NULL ? NULL : *found;
}

struct finding *
findings_get(struct findings *all, struct slice name)
{
	struct finding *f = findings_find(all, name);

	if (f != NULL)
		return f;
	if (all->n == FINDINGS_MAX) {
		all->is_incomplete = true;
		all->incomplete_round = all->round;
		return NULL;
	}
	if (all->all == NULL)
		all->all = xcalloc(FINDINGS_MAX, sizeof(struct finding *));
	f = xcalloc(1, sizeof(*f) + name.n);
	f->name = slice(memcpy(f + 1, name.p, name.n), name.n);
	f->range = NO_NUMBERS;
	if (tsearch(f, &all->by_name, compare_names) == NULL)
		abort(); /* as xcalloc() would */
	return all->all[all->n++] = f;
}

void
findings_log(struct findings *all, struct slice name, struct difference d)
{
	struct finding *f = findings_get(all, name);

	if (f == NULL)
		return;
	if (f->logged.kind == DIFFERENCE_NONE || f->round != all->round ||
	    (f->logged.is_apart && !d.is_apart)) {
		f->logged = d;
		f->round = all->round;
		f->events = 0;
	}
	f->events++;
}

void
findings_suspect(struct findings *all, struct slice name,
    struct number_range range, bool is_output)
{
	struct finding *f;

	if (is_output && all->outputs >= MAX_OUTPUTS &&
	    findings_find(all, name) == NULL) {
		all->lacks_output = true;
		return;
	}
	if ((f = findings_get(all, name)) == NULL)
		return;
	if (!f->is_suspect) {
		f->range = NO_NUMBERS;
		f->due_ms = is_output ? clock_mono_ms() + OUTPUT_DELAY_MS : 0;
		all->outputs += is_output && !f->is_output;
		f->is_output = f->is_output || is_output;
	}
	f->is_suspect = true;
	f->range.from = MIN(f->range.from, range.from);
	f->range.to = MAX(f->range.to, range.to);
}

void
findings_end_round(struct findings *all)
{
	size_t i;

	for (i = 0; i < all->n; i++)
		if (all->all[i]->round != all->round)
			all->all[i]->logged.kind = DIFFERENCE_NONE;
	if (all->incomplete_round != all->round)
		all->is_incomplete = false;
	findings_prune(all);
}

void
findings_prune(struct findings *all)
{
	size_t i, kept = 0;
	struct finding *f;

	for (i = 0; i < all->n; i++) {
		f = all->all[i];
		if (f->is_suspect || f->logged.kind != DIFFERENCE_NONE) {
			all->all[kept++] = f;
			continue;
		}
		all->outputs -= f->is_output;
		tdelete(f, &all->by_name, compare_names);
		free(f);
	}
	all->n = kept;
}

const struct difference *
finding_difference(const struct finding *f)
{
	const bool is_logged = f->logged.kind != DIFFERENCE_NONE;

	if (f->is_confirmed && (!is_logged || f->logged.is_apart))
		return &f->verdict.difference;
	return is_logged ? &f->logged : NULL;
}
