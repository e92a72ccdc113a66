#include "config.h"

#include <stdatomic.h>

#include "lib/background_task.h"
#include "lib/clock.h"
#include "lib/node_client/http.h"
#include "migrate/comparison/stream_check.h"
#include "migrate/comparison/suspects.h"

#define BATCH 64

#define RECHECK_MS 1000
#define REST_RATIO 4 /* of the time between rechecks to the time for all */

/* One page may have been fetched, and one more asked for, before the check. */
#define ENDS_UNTIL_SURE 3

struct batch {
	const struct scope *scope;
	struct finding *findings[BATCH];
	struct stream_verdict verdicts[BATCH];
	size_t n;
	atomic_size_t next;
};

struct checker {
	struct batch *batch;
	struct ctl_http *http;
	struct background_task task;
	enum err outcome;
};

void
suspects_fini(struct suspects *s)
{
	size_t i;

	for (i = 0; i < SUSPECTS_CONNECTIONS; i++)
		ctl_http_close(&s->http[i]);
}

void
suspects_make_final(struct suspects *s)
{
	const struct findings *all = &s->scope->findings;
	size_t i;

	s->is_final = true;
	for (i = 0; i < all->n; i++)
		all->all[i]->due_ms = 0;
}

static void
run_checker(void *arg)
{
	struct checker *c = arg;
	struct batch *b = c->batch;
	size_t i;

	while (
	    c->outcome == ERR_OK && (i = atomic_fetch_add(&b->next, 1)) < b->n)
		c->outcome = stream_check_run(
		    b->scope, c->http, b->findings[i], &b->verdicts[i]);
	if (c->outcome != ERR_OK)
		atomic_store(&b->next, b->n);
}

static enum err
run_batch(struct suspects *s, struct batch *b)
{
	struct checker checkers[SUSPECTS_CONNECTIONS] = {0};
	const size_t n = b->n < SUSPECTS_CONNECTIONS ? 1 : SUSPECTS_CONNECTIONS;
	enum err e = ERR_OK;
	size_t i;

	for (i = 0; i < n; i++) {
		if (s->http[i] == NULL)
			s->http[i] = ctl_http_copy(s->scope->context->http);
		checkers[i] = (struct checker){.batch = b,
		    .http = s->http[i],
		    .task = {.run = run_checker, .arg = &checkers[i]}};
		if (i > 0)
			background_task_submit(&checkers[i].task, "compare");
	}
	run_checker(&checkers[0]);
	for (i = 0; i < n; i++) {
		background_task_wait(&checkers[i].task);
		if (e == ERR_OK)
			e = checkers[i].outcome;
	}
	return e;
}

static void
apply_verdict(
    const struct suspects *s, struct finding *f, const struct stream_verdict *v)
{
	const struct difference *before = &f->verdict.difference,
				*now = &v->difference;

	f->is_suspect = now->kind != DIFFERENCE_NONE;
	if (!f->is_suspect || s->is_final) {
		f->is_confirmed = f->is_suspect;
	} else if (now->kind == before->kind && now->number == before->number) {
		f->is_confirmed = f->is_confirmed || s->reached >= f->mark;
	} else {
		f->is_confirmed = false;
		f->mark = scope_is_mirrored(s->scope)
			      ? v->here_end
			      : s->reached + ENDS_UNTIL_SURE;
	}
	f->verdict = *v;
}

enum err
suspects_check(struct suspects *s)
{
	struct findings *all = &s->scope->findings;
	const int64_t begun_ms = clock_mono_ms();
	struct batch b = {.scope = s->scope};
	int64_t now_ms, due_ms;
	size_t i;
	enum err e;

	for (i = 0; i < all->n && b.n < BATCH; i++)
		if (all->all[i]->is_suspect &&
		    all->all[i]->due_ms <=
			(s->is_final ? INT64_MAX - 1 : begun_ms))
			b.findings[b.n++] = all->all[i];
	if (b.n == 0)
		return ERR_NO_EVENT;
	if ((e = run_batch(s, &b)) != ERR_OK)
		return e;
	now_ms = clock_mono_ms();
	due_ms = now_ms + RECHECK_MS +
		 REST_RATIO * (now_ms - begun_ms) * (int64_t)(all->n / b.n);
	for (i = 0; i < b.n; i++) {
		apply_verdict(s, b.findings[i], &b.verdicts[i]);
		b.findings[i]->due_ms = s->is_final ? INT64_MAX : due_ms;
	}
	findings_prune(all);
	return ERR_OK;
}
