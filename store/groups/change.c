#include "config.h"

#include "store/access/policies.h"
#include "store/bdb/disk_space.h"
#include "store/events/name.h"
#include "store/groups/change.h"
#include "store/groups/change_audit.h"
#include "store/groups/checkpoint.h"
#include "store/write/appended_checkpoint.h"
#include "store/write/condition.h"
#include "store/write/erasure.h"
#include "store/write/erasure_list.h"
#include "store/write/rows.h"

/* What the tasks allow for the appends beside them. */
static enum err
check_tasks(struct task *t, struct append_batch *batch, enum judgement *all)
{
	enum err e;

	*all = JUDGE_WRITE;
	for (; t != NULL; t = t->next) {
		if ((e = task_apply(t, batch, true)) != ERR_OK)
			return e;
		if (t->outcome == ERR_DENIED)
			*all = JUDGE_REFUSE;
		else if (t->outcome != ERR_OK && *all == JUDGE_WRITE)
			*all = JUDGE_REPEAT;
	}
	return ERR_OK;
}

/* A retry succeeds whatever has matched since, its own events included. */
static enum err
check_condition(
    const struct change *c, struct append_batch *batch, enum judgement *all)
{
	enum err e;

	if (c->condition == NULL)
		return ERR_OK;
	c->condition->outcome = ERR_OK;
	if (*all == JUDGE_REPEAT || change_outcome(c) == ERR_DENIED)
		return ERR_OK;
	e = condition_check(
	    c->condition, batch->rows, c->appends->who, *all == JUDGE_REFUSE);
	if (c->condition->outcome != ERR_OK)
		*all = JUDGE_REFUSE;
	return e;
}

static enum err
obey_checkpoints(struct append *a, struct append_batch *batch, bool is_dry_run)
{
	enum err e = ERR_OK;

	for (; a != NULL && e == ERR_OK; a = a->next)
		if (appended_checkpoint_group(a).n > 0)
			e = checkpoint_obey(a, batch, is_dry_run);
	return e;
}

/* Move the groups of all appended checkpoints, or of none. */
static enum err
apply_checkpoints(
    const struct change *c, struct append_batch *batch, enum judgement *all)
{
	enum err e;

	if (*all != JUDGE_WRITE)
		return ERR_OK;
	if ((e = obey_checkpoints(c->appends, batch, true)) != ERR_OK)
		return e;
	if (change_outcome(c) == ERR_OK)
		return obey_checkpoints(c->appends, batch, false);
	*all = JUDGE_REFUSE;
	return ERR_OK;
}

/* Check all of it before anything is written. */
static enum err
apply_several(const struct change *c, struct append_batch *batch)
{
	enum judgement all;
	struct task *t;
	enum err e;

	if ((e = check_tasks(c->tasks, batch, &all)) != ERR_OK ||
	    (e = append_judge(c->appends, batch, &all)) != ERR_OK ||
	    (e = check_condition(c, batch, &all)) != ERR_OK ||
	    (e = apply_checkpoints(c, batch, &all)) != ERR_OK)
		return e;
	if (all == JUDGE_WRITE)
		e = append_write(c->appends, batch);
	for (t = c->tasks; t != NULL && e == ERR_OK; t = t->next)
		if (all == JUDGE_WRITE)
			e = task_apply(t, batch, false);
		else if (all == JUDGE_REPEAT)
			t->outcome = ERR_OK;
	return e;
}

/* Metadata, erasures and scavenges, which free space, go to system streams. */
static bool
adds_ordinary_events(const struct change *c)
{
	const struct append *a;

	for (a = c->appends; a != NULL; a = a->next)
		if (a->kind == APPEND_EVENTS && !name_is_system(a->stream))
			return true;
	return false;
}

bool
change_frees_space(const struct change *c)
{
	const struct append *a = c->appends;

	return c->erasure != NULL ||
	       (a != NULL && a->next == NULL &&
		   (a->kind == APPEND_SOFT_DELETE ||
		       a->kind == APPEND_HARD_DELETE ||
		       name_is_meta(a->stream) ||
		       slice_starts(a->stream, "$scavenges")));
}

size_t
change_record_bytes(const struct change *c)
{
	const struct append *a;
	size_t i, n = 0;

	for (a = c->appends; a != NULL; a = a->next)
		for (i = 0; i < a->n; i++)
			n += a->events[i].record_len;
	return n;
}

static bool
has_room(const struct change *c, const struct txn *tx)
{
	if (!disk_space_fits_events(tx->env, change_record_bytes(c)))
		return false;
	if (!tx->is_in_reserve)
		return true;
	return !adds_ordinary_events(c) &&
	       (change_frees_space(c) || !disk_space_is_exhausted(tx->env));
}

static enum err
apply_parts(const struct change *c, struct append_batch *batch)
{
	if (c->appends == NULL)
		return task_apply(c->tasks, batch, false);
	if (c->is_withdrawn != NULL && atomic_load(c->is_withdrawn)) {
		c->appends->outcome = ERR_UNAVAILABLE;
		return ERR_OK;
	}
	if (!has_room(c, batch->rows->tx))
		return ERR_DISK_FULL;
	if (c->erasure != NULL)
		return erasure_apply(c->erasure, c->appends, batch);
	if (c->appends->next == NULL && c->tasks == NULL &&
	    c->condition == NULL &&
	    appended_checkpoint_group(c->appends).n == 0)
		return append_apply(c->appends, batch);
	return apply_several(c, batch);
}

/* As in KurrentDB, turning stream policies on writes the first of them. */
static enum err
complete_policies(const struct append *a, struct append_batch *batch)
{
	struct event ev;
	enum err e, outcome;

	while (a != NULL && !slice_is(a->stream, POLICIES_MODE_STREAM))
		a = a->next;
	if (a == NULL ||
	    (e = policies_find_missing(batch->rows->tx, &ev)) == ERR_NO_EVENT)
		return ERR_OK;
	return e == ERR_OK ? append_as_server(batch, slice_str(POLICIES_STREAM),
				 &ev, &outcome)
			   : e;
}

enum err
change_apply(const struct change *c, struct append_batch *batch)
{
	const uint64_t before = batch->rows->next.position;
	enum err e = apply_parts(c, batch);
	const bool is_retry =
	    c->appends != NULL && batch->rows->next.position == before;

	if (e != ERR_OK || is_retry || change_outcome(c) != ERR_OK ||
	    (e = complete_policies(c->appends, batch)) != ERR_OK)
		return e;
	return change_is_audited(c) ? change_audit_write(c, batch) : ERR_OK;
}

void
change_refuse(const struct change *c)
{
	struct append *a;
	struct task *t;

	for (a = c->appends; a != NULL; a = a->next)
		a->outcome = a->is_in_doubt ? ERR_NOT_ACKED : ERR_READ_ONLY;
	for (t = c->tasks; t != NULL; t = t->next) {
		t->outcome = ERR_READ_ONLY;
		t->has_more = false;
	}
	if (c->condition != NULL)
		c->condition->outcome = ERR_OK;
}

/*
 * What counts of two outcomes: the first that is none, unless the other is one
 * that no other version would cure.
 */
static enum err
sum_up(enum err sum, enum err next)
{
	bool comes_first = next == ERR_DENIED || next == ERR_INVALID ||
			   next == ERR_BEHIND || next == ERR_TOO_COMPLEX;

	return sum == ERR_OK || (sum != ERR_DENIED && comes_first) ? next : sum;
}

enum err
change_outcome(const struct change *c)
{
	const struct append *a;
	const struct task *t;
	enum err e = ERR_OK;

	for (a = c->appends; a != NULL; a = a->next)
		e = sum_up(e, a->outcome);
	for (t = c->tasks; t != NULL; t = t->next)
		e = sum_up(e, t->outcome);
	return c->condition != NULL ? sum_up(e, c->condition->outcome) : e;
}

/*
 * The consumers of a group that a checkpoint has moved watch its stream, whose
 * name may end at any "::".
 */
static void
each_moved_stream(const struct append *a, change_stream_f *each, void *arg)
{
	const struct slice group = appended_checkpoint_group(a);
	size_t n;

	for (n = 1; n < group.n; n++)
		if (slice_starts(slice_from(group, n), "::"))
			each(arg, slice(group.p, n));
}

void
change_each_stream(const struct change *c, change_stream_f *each, void *arg)
{
	const struct append *a;
	struct task *t;
	size_t i;

	for (a = c->appends; a != NULL; a = a->next) {
		each(arg, a->stream);
		each_moved_stream(a, each, arg);
	}
	for (i = 0; c->erasure != NULL && i < c->erasure->n; i++)
		each(arg, c->erasure->items[i].stream);
	if (c->erasure != NULL)
		each(arg, slice_str(ERASURE_LIST_STREAM));
	for (t = c->tasks; t != NULL; t = t->next)
		task_each_woken(t, each, arg);
	if (change_is_audited(c))
		each(arg, slice_str(NAME_OF_AUDIT_LOG));
}
