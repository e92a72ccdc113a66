#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "lib/logging/log.h"
#include "store/index/cursor.h"
#include "store/index/user/failures.h"
#include "store/index/user/screen.h"

#define LOG_GROWTH 10

/* Go to the newest entry of a term. */
static enum err
open_term(struct index_cursor *c, struct txn *tx, struct index_term t)
{
	enum err e;

	*c = (struct index_cursor){.tx = tx, .is_back = true};
	index_key_make_user(&c->key, t.index, t.digest);
	e = index_cursor_open(c);
	return e == ERR_OK ? index_cursor_seek(c, INT64_MAX) : e;
}

static enum err
count_failures(
    struct index_failures *f, struct txn *tx, const struct user_index *x)
{
	struct index_cursor c;
	enum index_failure kind;
	enum err e;

	for (kind = 0; kind < INDEX_UNREADABLE; kind++) {
		if ((e = open_term(&c, tx, index_term_of_failure(x, kind))) !=
		    ERR_OK)
			return e;
		f->total += f->counts[kind] = c.length;
		if (!c.is_done)
			f->last =
			    MAX(f->last, index_cursor_entry(&c)->position);
	}
	if (f->total == 0)
		return ERR_OK;
	e = open_term(&c, tx, (struct index_term){.index = x->id});
	f->is_empty = c.length == 0;
	return e;
}

static enum err
read_failures(struct index_failures *f, struct txn *tx,
    const struct user_index *x, const struct identity *who)
{
	struct index_cursor c;
	enum err e =
	    open_term(&c, tx, index_term_of_failure(x, INDEX_UNREADABLE));

	f->counts[INDEX_UNREADABLE] = c.length;
	if (e == ERR_OK && who != NULL)
		e = index_screen_check_covered(tx, x, who);
	if (e == ERR_OK)
		return count_failures(f, tx, x);
	return e == ERR_DENIED ? ERR_OK : e;
}

enum err
index_report_read(struct txn *tx, void *report)
{
	struct index_report *r = report;
	const struct user_index *x;
	size_t i;
	enum err e = user_index_state_read(tx, &r->state);

	for (i = 0; e == ERR_OK && i < r->state.indexes->n; i++) {
		x = &r->state.indexes->all[i];
		r->of[i] = (struct index_failures){.total = 0};
		if (index_progress_of(&r->state.progress, x->id) > 0)
			e = read_failures(&r->of[i], tx, x, r->who);
		if (e == ERR_OK)
			e = index_screen_is_waiting(
			    tx, &r->state, x, &r->of[i].is_waiting);
	}
	return e;
}

void
index_failures_print(
    char text[INDEX_FAILURES_TEXT_SIZE], const struct index_failures *f)
{
	snprintf(text, INDEX_FAILURES_TEXT_SIZE,
	    "Its functions have thrown on %" PRIu64 " event(s), and returned "
	    "the wrong type for %" PRIu64 ". The last is at position %" PRIu64
	    ".",
	    f->counts[INDEX_THREW], f->counts[INDEX_WRONG_TYPE], f->last);
}

static struct told_failures
find_told(const struct index_failure_log *l, uint64_t id)
{
	size_t i;

	for (i = 0; i < l->n; i++)
		if (l->told[i].id == id)
			return l->told[i];
	return (struct told_failures){.id = id};
}

enum err
index_failures_log(struct env *env, struct index_failure_log *l)
{
	const struct index_failure_log before = *l;
	struct index_report r = {.state.indexes = NULL};
	const enum err e = txn_run_once(env, TXN_READ, index_report_read, &r);
	char text[INDEX_FAILURES_TEXT_SIZE];
	const struct user_index *x;
	size_t i;

	for (i = 0; e == ERR_OK && i < (l->n = r.state.indexes->n); i++) {
		x = &r.state.indexes->all[i];
		l->told[i] = find_told(&before, x->id);
		if (r.of[i].is_waiting && !l->told[i].is_waiting)
			log_warn("index", "name=%.*s has stopped: %s",
			    (int)x->name.n, x->name.p, INDEX_WAITING_TEXT);
		l->told[i].is_waiting = r.of[i].is_waiting;
		if (r.of[i].total < MAX(LOG_GROWTH * l->told[i].total, 1))
			continue;
		l->told[i].total = r.of[i].total;
		index_failures_print(text, &r.of[i]);
		log_warn("index", "name=%.*s fails on some events: %s",
		    (int)x->name.n, x->name.p, text);
	}
	user_indexes_release(&r.state.indexes);
	return e;
}
