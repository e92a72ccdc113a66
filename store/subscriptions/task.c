#include "config.h"

#include <assert.h>

#include "store/base/clock.h"
#include "store/base/identity.h"
#include "store/events/name.h"
#include "store/streams/access.h"
#include "store/streams/append.h"
#include "store/streams/rows.h"
#include "store/subscriptions/answering.h"
#include "store/subscriptions/handling.h"
#include "store/subscriptions/parked.h"
#include "store/subscriptions/taking.h"
#include "store/subscriptions/task.h"

#define TICKS_PER_MS (CLOCK_TICKS_PER_S / 1000)

bool
task_is_management(enum task_kind kind)
{
	return kind != TASK_TAKE && kind != TASK_ANSWER && kind != TASK_SETTLE;
}

static enum err
check_manager(const struct handling *h)
{
	return identity_is_operator(h->task->who)
		   ? ERR_OK
		   : access_check_settings(h->tx, h->task->who);
}

/*
 * An acl opens the stream's events to those it names, so being in $ops is not
 * enough to set one.  before: the acl that the group has, or empty.
 */
static enum err
check_new_acl(const struct handling *h, struct slice before)
{
	const struct subscription_settings *s = &h->task->settings;

	return s->acl_len == 0 || slice_eq(slice(s->acl, s->acl_len), before)
		   ? ERR_OK
		   : access_check_settings(h->tx, h->task->who);
}

/* Whether the subscription's own acl lets who asks have messages. */
static enum err
check_consumer(const struct handling *h)
{
	const struct subscription_settings *s = &h->sub.settings;
	struct access_subject subject = {
	    .name = h->task->stream, .acl = slice(s->acl, s->acl_len)};

	return access_check_alone(h->tx, &subject, h->task->who);
}

/* For messages, who may read the stream if there is no other rule. */
static enum err
open_origin(struct handling *h)
{
	bool is_manager = task_is_management(h->task->kind),
	     has_acl = h->sub.settings.acl_len > 0;
	enum err e;

	if (!is_manager && has_acl && (e = check_consumer(h)) != ERR_OK)
		return e;
	return handling_open(
	    h, h->task->stream, h->task->who, is_manager || has_acl);
}

static enum err
write_group(struct handling *h)
{
	int64_t *numbers = h->sub.settings.numbers;
	int64_t start = numbers[SUBSCRIPTION_START];

	if (numbers[SUBSCRIPTION_RESOLVES_LINKS] == SUBSCRIPTION_AS_STREAM)
		numbers[SUBSCRIPTION_RESOLVES_LINKS] =
		    origin_is_index(&h->origin);
	if (start < 0)
		start = origin_end(&h->origin);
	h->key.is_filtered = h->sub.settings.filter_len > 0;
	h->sub.start = h->sub.next = start;
	h->sub.made = h->now;
	return tbl_subscriptions_put(h->tx, &h->key, &h->sub);
}

static enum err
make_group(struct handling *h)
{
	const char *why;
	enum err e = tbl_subscriptions_get(h->tx, &h->key, &h->sub);

	if (e != ERR_NO_EVENT)
		return e == ERR_OK ? ERR_TAKEN : e;
	if (!name_check(h->task->stream, &why) ||
	    !name_check(h->task->name, &why) ||
	    (h->task->settings.filter_len > 0 &&
		!slice_is(h->task->stream, "$all")))
		return ERR_INVALID;
	h->sub = (struct subscription){.settings = h->task->settings};
	if ((e = check_new_acl(h, slice("", 0))) == ERR_OK)
		e = open_origin(h);
	return e == ERR_OK ? write_group(h) : e;
}

/* What was out is handed out again, as if it never had been. */
static void
begin_anew(struct message_block *b)
{
	struct message *m;

	for (m = b->messages; m < b->messages + b->n; m++) {
		m->state = MESSAGE_WAITS;
		m->retries = 0;
		m->due = 0;
	}
}

/* Change all blocks, or delete them. */
static enum err
rewrite_blocks(struct handling *h, bool is_deleted)
{
	struct message_block b;
	uint64_t number = 0;
	enum err e;

	while ((e = tbl_messages_next(h->tx, &h->key, number, &b)) == ERR_OK) {
		number = b.number + 1;
		begin_anew(&b);
		if (is_deleted)
			b.n = 0;
		if ((e = tbl_messages_put(h->tx, &h->key, &b)) != ERR_OK)
			return e;
	}
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/*
 * The filter stays as it was, since consumers may know what it leaves out: see
 * seeking.h.  False: the change has another.
 */
static bool
keep_filter(struct handling *h, const struct subscription_settings *before)
{
	struct subscription_settings *s = &h->sub.settings;

	if (s->filter_len > 0)
		return slice_eq(subscription_settings_filter(s),
		    subscription_settings_filter(before));
	memcpy(s->filter, before->filter, before->filter_len);
	s->filter_len = before->filter_len;
	return true;
}

/* The acl stays as it was, unless the change says otherwise. */
static void
keep_acl(struct handling *h, const struct subscription_settings *before)
{
	struct subscription_settings *s = &h->sub.settings;

	if (h->task->removes_acl) {
		s->acl_len = 0;
	} else if (s->acl_len == 0) {
		memcpy(s->acl, before->acl, before->acl_len);
		s->acl_len = before->acl_len;
	}
}

static enum err
change_group(struct handling *h)
{
	const struct subscription_settings before = h->sub.settings;
	int64_t links = before.numbers[SUBSCRIPTION_RESOLVES_LINKS];
	enum err e = check_new_acl(h, slice(before.acl, before.acl_len));

	if (e != ERR_OK)
		return e;
	h->sub.settings = h->task->settings;
	if (!keep_filter(h, &before))
		return ERR_INVALID;
	keep_acl(h, &before);
	e = rewrite_blocks(h, false);
	h->task->wakes = true;
	if (h->sub.settings.numbers[SUBSCRIPTION_RESOLVES_LINKS] ==
	    SUBSCRIPTION_AS_STREAM)
		h->sub.settings.numbers[SUBSCRIPTION_RESOLVES_LINKS] =
		    origin_gives_ids(&h->origin) && links != 0;
	h->sub.waiting += h->sub.out;
	h->sub.out = 0;
	h->sub.look = 0;
	h->sub.changes++;
	return e == ERR_OK ? tbl_subscriptions_put(h->tx, &h->key, &h->sub) : e;
}

static enum err
delete_group(struct handling *h)
{
	enum err e = rewrite_blocks(h, true);

	h->task->wakes = true;
	if (e == ERR_OK)
		e = tbl_subscriptions_delete(h->tx, &h->key);
	return e == ERR_OK ? parked_delete(h) : e;
}

static enum err
replay_parked(struct handling *h)
{
	enum err e =
	    h->task->kind == TASK_REPLAY ? parked_replay(h) : parked_remove(h);

	return e == ERR_OK ? tbl_subscriptions_put(h->tx, &h->key, &h->sub) : e;
}

static enum err
settle_late(struct handling *h)
{
	enum err e;

	if (!parked_parse(h->task->stream, &h->key))
		return ERR_NO_EVENT;
	e = tbl_subscriptions_get(h->tx, &h->key, &h->sub);
	if (e != ERR_OK || h->now < h->sub.look)
		return e;
	e = handling_open(
	    h, subscription_key_stream(&h->key), identity_server(), true);
	return e == ERR_OK ? taking_settle(h) : e;
}

/*
 * There is no such subscription, but only those who may read the stream are
 * told so.
 */
static enum err
tell_missing(struct handling *h)
{
	enum err e;

	h->sub = (struct subscription){.next = 0};
	e = open_origin(h);
	return e == ERR_OK ? ERR_NO_EVENT : e;
}

static enum err
carry_out(struct handling *h)
{
	static enum err (*const functions[])(struct handling *) = {
	    [TASK_CHANGE] = change_group,
	    [TASK_DELETE] = delete_group,
	    [TASK_REPLAY] = replay_parked,
	    [TASK_TAKE] = taking_run,
	    [TASK_ANSWER] = answering_run,
	    [TASK_DISCARD] = parked_discard,
	    [TASK_REPLAY_ONE] = replay_parked,
	    [TASK_DISCARD_ONE] = parked_remove};
	const struct task *t = h->task;
	enum err e;

	if (t->kind == TASK_SETTLE)
		return settle_late(h);
	if (task_is_management(t->kind) && (e = check_manager(h)) != ERR_OK)
		return e;
	if (!subscription_key_make(&h->key, t->stream, t->name))
		return t->kind == TASK_MAKE ? ERR_INVALID : ERR_NO_EVENT;
	if (t->kind == TASK_MAKE)
		return make_group(h);
	e = tbl_subscriptions_get(h->tx, &h->key, &h->sub);
	if (e == ERR_TAKEN)
		e = ERR_NO_EVENT;
	if (e == ERR_NO_EVENT && !task_is_management(t->kind))
		return tell_missing(h);
	if (e != ERR_OK ||
	    (t->kind != TASK_DELETE && (e = open_origin(h)) != ERR_OK))
		return e;
	return functions[t->kind](h);
}

/* Whether it is an answer to the task, and nothing was written. */
static bool
is_outcome(enum err e)
{
	return e == ERR_OK || e == ERR_NO_EVENT || e == ERR_TAKEN ||
	       e == ERR_DENIED || e == ERR_BEHIND || e == ERR_INVALID ||
	       e == ERR_UNAVAILABLE;
}

bool
task_is_parked_stream(struct slice stream)
{
	struct subscription_key k;

	return parked_parse(stream, &k);
}

struct slice
task_parked_stream(struct task *t)
{
	struct subscription_key k;

	if (t->kind == TASK_SETTLE)
		return t->stream;
	if (!subscription_key_make(&k, t->stream, t->name))
		return slice("", 0);
	return parked_stream(t->parked_name, &k);
}

enum err
task_apply(struct task *t, struct append_batch *batch, bool is_only_judged)
{
	struct handling h = {.task = t,
	    .batch = batch,
	    .tx = batch->rows->tx,
	    .now = batch->now / TICKS_PER_MS,
	    .is_only_judged = is_only_judged};

	assert(!is_only_judged || t->kind == TASK_ANSWER);
	t->known = 0;
	t->goes_on = t->wakes = false;
	t->outcome = carry_out(&h);
	handling_close(&h);
	return is_outcome(t->outcome) ? ERR_OK : t->outcome;
}
