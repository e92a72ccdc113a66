#include "config.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "migrate/comparison/comparer.h"
#include "migrate/comparison/comparison.h"
#include "migrate/comparison/progress.h"
#include "migrate/comparison/report.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/switchover.h"
#include "store/process/transaction.h"

#define DOCUMENT "comparison"

#define BUSY_POLL_MS 200 /* at the peer's end */
#define IDLE_POLL_MS 500
#define STALL_MS     3000 /* then a mirror has sent what it will */
#define RETRY_MS     2000

#define MAX_STARTS 3 /* of one finish */

#define SAVE_MS        1000
#define SAVE_GENTLE_MS 60000
#define SAVE_PART_MS   30000 /* if not all findings fit */

#define COUNTED_EVENTS 1024 /* a longer tail is estimated by its positions */
#define FINISH_MS      50
#define CHECKS_PER_MS  2

struct comparison {
	struct comparer comparer;
	const struct selection *selection;

	/* The head's source, and a page of it that is not copied yet. */
	struct migrate_source *source;
	struct event_page *held;
	char horizon[EVENT_PAGE_CURSOR]; /* how far the copy has come */
	bool is_fresh; /* the next page has not been fetched ahead */
	int64_t poll_ms, moved_ms;

	struct store_size size;
	uint64_t tail; /* events here that the head has not passed */

	/* A finish may have found events that are only late, so it is undone.
	 */
	bool must_reload;

	json_t *saved; /* the document, without the place of a gentle review */
	int64_t saved_ms, looked_ms, rested_ms;

	enum err failure; /* of the last step */
	int64_t retry_ms;
};

static struct store *
store_of(const struct comparison *c)
{
	return c->comparer.scope.context->store;
}

static void
close_source(struct comparison *c)
{
	migrate_source_close(&c->source);
	c->held = NULL;
}

static void
start_over(struct comparison *c)
{
	const struct migrate_context *context = c->comparer.scope.context;
	const enum comparison_kind kind = c->comparer.scope.kind;

	close_source(c);
	comparer_fini(&c->comparer);
	comparer_init(&c->comparer, context, c->selection, kind);
	c->poll_ms = 0;
	c->moved_ms = clock_mono_ms();
}

/* A transaction_f. */
static enum err
count_tail(struct txn *tx, void *arg)
{
	struct comparison *c = arg;
	struct all_row rows[COUNTED_EVENTS];
	const uint64_t position = c->comparer.head.position;
	size_t n = COUNTED_EVENTS;
	const enum err e = tbl_all_read(tx, position, rows, &n);

	c->tail = n;
	if (e == ERR_OK && n == COUNTED_EVENTS && position < c->size.end)
		c->tail = MAX(n, (uint64_t)((double)c->size.events *
					    (double)(c->size.end - position) /
					    (double)c->size.end));
	return e;
}

static enum err
measure(struct comparison *c)
{
	const enum err e = comparer_measure(&c->comparer, &c->size);

	return e == ERR_OK ? scope_read(&c->comparer.scope, count_tail, c) : e;
}

/* A transaction_f. */
static enum err
get_document(struct txn *tx, void *document)
{
	json_decref(*(json_t **)document);
	*(json_t **)document = NULL;
	return tbl_switchover_get_document(tx, DOCUMENT, document);
}

/* A transaction_f. */
static enum err
put_document(struct txn *tx, void *document)
{
	return tbl_switchover_put_document(tx, DOCUMENT, document);
}

/* Progress that cannot be read only costs a sweep. */
static void
load(struct comparison *c)
{
	json_t *document = NULL;
	bool is_whole;

	if (transaction_read(store_of(c), get_document, &document) == ERR_OK &&
	    document != NULL &&
	    !comparison_progress_read(&c->comparer, document))
		start_over(c);
	json_decref(document);
	json_decref(c->saved);
	c->saved = comparison_progress_make(&c->comparer, false, &is_whole);
	c->saved_ms = c->rested_ms = c->moved_ms = clock_mono_ms();
	c->must_reload = false;
	measure(c);
}

static void
reload_if_needed(struct comparison *c)
{
	if (c->must_reload) {
		start_over(c);
		load(c);
	}
}

/* How long a review takes varies, and is no reason to write. */
static bool
has_changed(const struct comparison *c, json_t *document)
{
	json_object_set(
	    c->saved, "reviewMs", json_object_get(document, "reviewMs"));
	return !json_equal(c->saved, document);
}

static enum err
save(struct comparison *c, bool is_last)
{
	const int64_t now_ms = clock_mono_ms();
	bool is_whole, is_long;
	json_t *brief, *full;
	enum err e;

	if (c->comparer.stage == STAGE_REST || c->comparer.is_urgent)
		c->rested_ms = now_ms;
	if (c->must_reload || (!is_last && now_ms < c->looked_ms + SAVE_MS))
		return ERR_OK;
	c->looked_ms = now_ms;
	is_long = now_ms >= c->rested_ms + SAVE_GENTLE_MS;
	brief = comparison_progress_make(&c->comparer, false, &is_whole);
	/* The last whole document is still true, and needs no review. */
	if (brief == NULL ||
	    (!is_whole && (is_last || now_ms < c->saved_ms + SAVE_PART_MS)) ||
	    (!has_changed(c, brief) &&
		!(is_long && now_ms >= c->saved_ms + SAVE_GENTLE_MS))) {
		json_decref(brief);
		return ERR_OK;
	}
	full = is_long ? comparison_progress_make(&c->comparer, true, &is_whole)
		       : json_incref(brief);
	e = transaction_write(store_of(c), put_document, full);
	json_decref(full);
	json_decref(e == ERR_OK ? c->saved : brief);
	if (e == ERR_OK) {
		c->saved = brief;
		c->saved_ms = now_ms;
	}
	return e;
}

struct comparison *
comparison_new(const struct migrate_context *context,
    const struct selection *selection, enum comparison_kind kind)
{
	struct comparison *c = xcalloc(1, sizeof(*c));

	c->selection = selection;
	comparer_init(&c->comparer, context, selection, kind);
	load(c);
	return c;
}

void
comparison_free(struct comparison **cp)
{
	struct comparison *c = *cp;

	if (c == NULL)
		return;
	save(c, true);
	close_source(c);
	comparer_fini(&c->comparer);
	json_decref(c->saved);
	free(c);
	*cp = NULL;
}

void
comparison_touch(struct comparison *c, const struct event_page *page)
{
	if (page != NULL)
		memcpy(c->horizon,
		    page->next[0] != '\0' ? page->next : page->from,
		    sizeof(c->horizon));
}

/* All that was compared with another log is void.  ERR_NO_EVENT: it was. */
static enum err
check_anchor(struct comparison *c)
{
	const enum err e = comparer_check_anchor(&c->comparer);

	if (e == ERR_NO_EVENT)
		start_over(c);
	return e;
}

/* A server may refuse a cursor of another log, so that is checked first. */
static enum err
open_source(struct comparison *c)
{
	struct comparer *m = &c->comparer;
	enum err e = check_anchor(c);

	if ((e != ERR_OK && e != ERR_NO_EVENT) ||
	    (e = comparer_measure(m, &c->size)) != ERR_OK)
		return e;
	c->source = migrate_source_open(m->http, m->head.place.cursor, false);
	c->is_fresh = true;
	if (guid_is_zero(&m->anchor.id)) {
		m->scope.began_there = migrate_source_end(c->source);
		m->scope.began_here = c->size.end;
	}
	return ERR_OK;
}

/*
 * What was here before a read that found the peer's end has been compared, or
 * is not there.  A mirror is behind, not ahead.
 */
static void
note_end(struct comparison *c, const struct event_page *page)
{
	struct comparer *m = &c->comparer;
	const int64_t now_ms = clock_mono_ms();

	if (page->n > 0)
		c->moved_ms = now_ms;
	if (page->n > 0 && !page->is_last)
		return;
	c->poll_ms = now_ms + (page->n > 0 ? BUSY_POLL_MS : IDLE_POLL_MS);
	if (!scope_is_mirrored(&m->scope) && page->n == 0 && c->is_fresh)
		sweep_give_up(&m->head, c->size.end);
	if (!scope_is_mirrored(&m->scope) || c->tail < COUNTED_EVENTS ||
	    m->head.position >= m->scope.began_here ||
	    now_ms >= c->moved_ms + STALL_MS)
		m->is_caught_up = true;
}

/* Afterwards a page is held, unless the comparison has started over. */
static enum err
fetch_page(struct comparison *c)
{
	struct event_page *page;
	enum err e;

	if (c->source == NULL)
		e = open_source(c);
	else if (!c->is_fresh || (e = check_anchor(c)) == ERR_OK)
		e = ERR_OK;
	if (e == ERR_OK &&
	    (e = migrate_source_next(c->source, &page)) == ERR_OK &&
	    (e = comparer_prepare_page(&c->comparer, c->source, page)) ==
		ERR_OK &&
	    (page->n == 0 || (e = check_anchor(c)) == ERR_OK)) {
		c->held = page;
		note_end(c, page);
		c->is_fresh = page->n == 0;
	}
	if (e == ERR_PAST_END)
		start_over(c);
	else if (e != ERR_OK)
		close_source(c);
	return e == ERR_NO_EVENT || e == ERR_PAST_END ? ERR_OK : e;
}

static enum err
add_held_page(struct comparison *c)
{
	const enum err e = comparer_add_page(&c->comparer, c->held);

	c->held = NULL;
	if (e != ERR_OK)
		close_source(c);
	return e;
}

/* ERR_NO_EVENT: the head has nothing to do. */
static enum err
advance_head(struct comparison *c)
{
	if (c->held == NULL)
		return clock_mono_ms() < c->poll_ms ? ERR_NO_EVENT
						    : fetch_page(c);
	if (scope_is_mirrored(&c->comparer.scope) ||
	    comparer_is_within(c->held, c->horizon))
		return add_held_page(c);
	return ERR_NO_EVENT;
}

enum err
comparison_step(struct comparison *c, int64_t budget_ms)
{
	const int64_t begun_ms = clock_mono_ms();
	bool has_worked = false;
	enum err e;

	if (c->failure != ERR_OK && begun_ms < c->retry_ms)
		return c->failure;
	reload_if_needed(c);
	do {
		if ((e = comparer_settle(&c->comparer)) == ERR_NO_EVENT &&
		    (e = advance_head(c)) == ERR_NO_EVENT)
			e = comparer_advance(&c->comparer);
		has_worked = has_worked || e == ERR_OK;
	} while (e == ERR_OK && clock_mono_ms() - begun_ms < budget_ms &&
		 !ctl_progress_is_to_stop());
	if (e == ERR_OK || e == ERR_NO_EVENT)
		e = has_worked ? measure(c) : ERR_OK;
	if (e == ERR_OK && (e = save(c, false)) != ERR_OK)
		ctl_text_fail(0,
		    "the comparison's progress cannot be saved: %s",
		    err_text(e));
	c->failure = e;
	c->retry_ms = clock_mono_ms() + RETRY_MS;
	return e;
}

/* A server whose projections run may never send an empty page. */
static enum err
read_to_end(struct comparison *c)
{
	bool is_end = false;
	int starts = 0;
	enum err e = ERR_OK;

	close_source(c);
	while (e == ERR_OK && !is_end) {
		if (ctl_progress_is_to_stop())
			return ERR_UNAVAILABLE;
		if ((e = fetch_page(c)) != ERR_OK)
			break;
		if (c->held == NULL && ++starts < MAX_STARTS)
			continue;
		if (c->held == NULL) {
			ctl_text_fail(0, "the other server's log keeps "
					 "changing, so it cannot be compared; "
					 "wait until its scavenge has ended");
			return ERR_UNAVAILABLE;
		}
		is_end = c->held->n == 0 || c->held->is_last;
		e = add_held_page(c);
		while (e == ERR_OK && !is_end)
			e = comparer_settle(&c->comparer);
		if (e == ERR_NO_EVENT)
			e = ERR_OK;
	}
	close_source(c);
	return e;
}

enum err
comparison_finish(struct comparison *c, uint64_t *differ)
{
	struct comparer *m = &c->comparer;
	enum err e = ERR_OK;

	reload_if_needed(c);
	if (!guid_is_zero(&m->anchor.id))
		e = comparer_review_if_cheap(m);
	if (e == ERR_OK && (e = read_to_end(c)) == ERR_OK &&
	    (e = comparer_finish(m)) == ERR_OK && (e = measure(c)) == ERR_OK)
		*differ = comparison_report(m);
	c->must_reload = e != ERR_OK || *differ > 0;
	save(c, true); /* without it, the next one only reads more */
	return e;
}

/* A review's share counts by the positions here. */
static double
share_to_review(const struct comparer *m)
{
	const struct sweep *s = &m->review.sweep;

	if (comparer_is_swept(m))
		return 0;
	if (m->scope.needs_review || m->stage == STAGE_REST)
		return 1;
	if (m->stage != STAGE_REVIEW || s->position >= s->end)
		return 0;
	return 1 - (double)s->position / (double)s->end;
}

void
comparison_state(const struct comparison *c, struct comparison_state *state)
{
	const struct comparer *m = &c->comparer;
	const struct findings *all = &m->scope.findings;
	const double unread =
	    MIN(1, (double)c->tail / (double)(c->size.events + 1));
	const double left = MIN(1, unread + share_to_review(m));
	const struct difference *d;
	int64_t unchecked = 0;
	size_t i;

	*state = (struct comparison_state){.is_swept = comparer_is_swept(m)};
	for (i = 0; i < all->n; i++) {
		unchecked +=
		    all->all[i]->is_suspect && all->all[i]->due_ms == 0;
		if ((d = finding_difference(all->all[i])) == NULL)
			continue;
		*(d->is_apart ? &state->apart : &state->differences) += 1;
		if (!d->is_apart && state->nnames < COMPARISON_NAMES)
			log_quote(
			    state->names[state->nnames++], all->all[i]->name);
	}
	/* The listing comes last, and how long it is, is not known. */
	state->share = state->is_swept ? 1 : MIN(1 - left, 0.99);
	state->finish_ms = FINISH_MS + unchecked / CHECKS_PER_MS +
			   (int64_t)((state->is_swept ? left : MAX(left, 0.1)) *
				     (double)comparer_review_ms(m, &c->size));
}
