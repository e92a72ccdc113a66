#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "migrate/comparison/comparer.h"
#include "migrate/comparison/report.h"
#include "migrate/verify.h"

#define PAST_MS 100 /* at once */

struct verifier {
	struct comparer comparer;
	uint64_t first_position; /* of this run */
	bool has_paused;         /* for the past */
	bool is_following;       /* pages have come after that */
	enum err failure;        /* of verifier_new() */
};

/* What earlier runs have copied is left to a review. */
static void
begin_at(struct verifier *v, const char *until)
{
	struct comparer *c = &v->comparer;

	snprintf(c->review.until, sizeof(c->review.until), "%s", until);
	memcpy(c->head.place.cursor, c->review.until, sizeof(c->review.until));
	c->has_past = true;
	c->head.position = c->review.sweep.end =
	    scope_is_folder(&c->scope) ? UINT64_MAX : v->first_position;
}

struct verifier *
verifier_new(const struct migrate_context *context,
    const struct selection *selection, const char *until)
{
	struct verifier *v = xcalloc(1, sizeof(*v));
	struct comparer *c = &v->comparer;
	struct store_size size = {0};
	struct migrate_source *source;

	comparer_init(c, context, selection, COMPARE_MOVED_IN);
	c->scope.is_shared = true;
	v->failure = comparer_measure(c, &size);
	v->first_position = size.end;
	/* Records of erasures that are copied have been seen there. */
	c->scope.began_here = UINT64_MAX;
	if (until[0] != '\0' || context->folder != NULL)
		begin_at(v, until);
	if (context->folder == NULL) {
		source = migrate_context_open(context, until, false, false);
		c->scope.began_there = migrate_source_end(source);
		migrate_source_close(&source);
	}
	return v;
}

void
verifier_free(struct verifier **vp)
{
	if (*vp != NULL)
		comparer_fini(&(*vp)->comparer);
	free(*vp);
	*vp = NULL;
}

/* After a rollback, streams that this run has copied may be gone there. */
static enum err
check_anchor(struct verifier *v)
{
	struct comparer *c = &v->comparer;
	const enum err e = comparer_check_anchor(c);

	if (e != ERR_NO_EVENT)
		return e;
	c->scope.needs_review = true;
	c->scope.copied_from = v->first_position;
	return ERR_OK;
}

enum err
verifier_compare(struct verifier *v, struct event_page *page)
{
	struct comparer *c = &v->comparer;
	enum err e = v->failure;

	v->is_following = v->has_paused;
	if (scope_is_folder(&c->scope)) {
		/* Only the final metadata tells what its readers get. */
		if (page->n > 0 && page->next[0] != '\0')
			memcpy(c->review.until, page->next, sizeof(page->next));
		return e;
	}
	if (e == ERR_OK && page->n > 0)
		e = check_anchor(v);
	if (e == ERR_OK)
		e = comparer_add_page(c, page);
	while (e == ERR_OK)
		e = comparer_settle(c);
	c->is_caught_up = c->is_caught_up || page->n == 0 || page->is_last;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

bool
verifier_is_done(const struct verifier *v)
{
	return !v->comparer.is_caught_up || comparer_is_swept(&v->comparer);
}

enum err
verifier_compare_past(struct verifier *v)
{
	const int64_t end_ms = clock_mono_ms() + PAST_MS;
	enum err e = v->failure;

	v->has_paused = true;
	while (e == ERR_OK && clock_mono_ms() < end_ms)
		if ((e = comparer_settle(&v->comparer)) == ERR_NO_EVENT)
			e = comparer_advance(&v->comparer);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* Whether an event that has not been copied yet changes what readers get. */
static bool
explains(const struct finding *f, const struct event_line *later)
{
	const enum difference_kind kind = f->verdict.difference.kind;

	if (!f->is_confirmed || kind == DIFFERENCE_CONTENT)
		return false;
	return name_is_meta(later->stream) ||
	       (later->event.number >= f->verdict.here_next &&
		   f->verdict.difference.number < f->verdict.here_next);
}

static size_t
excuse_streams(struct findings *all, const struct event_page *page)
{
	const struct event_line *l;
	struct finding *f;
	size_t i, n = 0;

	for (i = 0; i < page->n; i++) {
		l = &page->events[i].line;
		f = findings_find(all,
		    name_is_meta(l->stream) ? name_base(l->stream) : l->stream);
		if (f != NULL && explains(f, l)) {
			f->is_confirmed = false;
			n++;
		}
	}
	return n;
}

static bool
has_read_differences(const struct findings *all)
{
	size_t i;

	for (i = 0; i < all->n; i++)
		if (all->all[i]->is_confirmed)
			return true;
	return false;
}

/*
 * The source may have gone on since the copy ended, and streams were read as
 * they are now.  That is no excuse if its log has changed.
 */
static enum err
allow_for_later_events(struct verifier *v)
{
	struct comparer *c = &v->comparer;
	struct migrate_source *source;
	struct event_page *page;
	size_t n = 0;
	enum err e;

	if (c->scope.copied_from != UINT64_MAX ||
	    !has_read_differences(&c->scope.findings))
		return ERR_OK;
	source = migrate_context_open(
	    c->scope.context, c->head.place.cursor, false, false);
	while ((e = migrate_source_next(source, &page)) == ERR_OK) {
		n += excuse_streams(&c->scope.findings, page);
		if (page->n == 0 || migrate_source_offset(page->next) >=
					migrate_source_end(source))
			break;
	}
	migrate_source_close(&source);
	if (e == ERR_PAST_END)
		return ERR_OK;
	if (n > 0)
		printf("%zu stream%s changed on the source after the copy "
		       "ended; the next run will compare that\n",
		    n, n == 1 ? "" : "s");
	return e;
}

enum err
verifier_print(struct verifier *v, uint64_t *differ)
{
	struct comparer *c = &v->comparer;
	enum err e = v->failure;

	if (e == ERR_OK && !scope_is_folder(&c->scope))
		e = check_anchor(v);
	if (e == ERR_OK && v->is_following)
		e = comparer_review_if_cheap(c);
	if (e == ERR_OK && (e = comparer_finish(c)) == ERR_OK &&
	    (e = allow_for_later_events(v)) == ERR_OK)
		*differ = comparison_report(c);
	return e;
}
