#include "config.h"

#include <assert.h>

#include "lib/be.h"
#include "lib/clock.h"
#include "lib/identity.h"
#include "store/access/access.h"
#include "store/events/name.h"
#include "store/groups/checkpoint.h"
#include "store/groups/delivery/acknowledge.h"
#include "store/groups/delivery/timeouts.h"
#include "store/groups/group.h"
#include "store/groups/lifecycle.h"
#include "store/groups/parked/parked.h"
#include "store/groups/task.h"
#include "store/write/append.h"
#include "store/write/rows.h"

#define TICKS_PER_MS (CLOCK_TICKS_PER_S / 1000)

bool
task_is_management(enum task_kind kind)
{
	return kind < TASK_TAKE || kind == TASK_RESTART;
}

static enum err
check_manager(const struct handling *h)
{
	return identity_is_operator(h->task->who)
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
	/* Who wants no bare links skips them, unless others are connected. */
	if (h->task->kind == TASK_TAKE && !h->sub.has_roster)
		h->keeps_links = consumers_want_links(h);
	return handling_open(
	    h, h->task->stream, h->task->who, is_manager || has_acl);
}

/* False: no group can be called so. */
static bool
find_key(const struct task *t, struct subscription_key *k)
{
	return t->kind == TASK_SETTLE
		   ? parked_parse(t->stream, k)
		   : subscription_key_make(k, t->stream, t->name);
}

static enum err
settle_group(struct handling *h)
{
	bool is_due;
	enum err e;

	if ((e = tbl_subscriptions_get(h->tx, &h->key, &h->sub)) != ERR_OK ||
	    (e = handling_open(h, subscription_key_stream(&h->key),
		 identity_server(), true)) != ERR_OK ||
	    (e = handling_load(h)) != ERR_OK || (e = expiry_run(h)) != ERR_OK ||
	    (e = checkpoint_is_due(h, &is_due)) != ERR_OK)
		return e;
	return is_due ? checkpoint_write(h) : ERR_OK;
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
	    [TASK_CHANGE] = managing_change,
	    [TASK_DELETE] = managing_delete,
	    [TASK_REPLAY] = parked_replay,
	    [TASK_DISCARD] = parked_discard,
	    [TASK_REPLAY_ONE] = parked_remove,
	    [TASK_DISCARD_ONE] = parked_remove,
	    [TASK_PAUSE] = managing_pause,
	    [TASK_RESUME] = managing_pause,
	    [TASK_REPOSITION] = reposition_run,
	    [TASK_TAKE] = consumers_take,
	    [TASK_ANSWER] = answering_run,
	    [TASK_JOIN] = consumers_join,
	    [TASK_LEAVE] = consumers_leave,
	    [TASK_EVICT] = consumers_leave,
	    [TASK_RESTART] = managing_restart};
	const struct task *t = h->task;
	enum err e;

	if (task_is_management(t->kind) && (e = check_manager(h)) != ERR_OK)
		return e;
	if (!find_key(t, &h->key))
		return t->kind == TASK_MAKE ? ERR_INVALID : ERR_NO_EVENT;
	if (t->kind == TASK_SETTLE)
		return settle_group(h);
	if (t->kind == TASK_MAKE)
		return managing_make(h);
	e = tbl_subscriptions_get(h->tx, &h->key, &h->sub);
	if (e == ERR_TAKEN)
		e = ERR_NO_EVENT;
	if (e == ERR_NO_EVENT && !task_is_management(t->kind))
		return tell_missing(h);
	if (e != ERR_OK || (e = handling_load(h)) != ERR_OK ||
	    (t->kind != TASK_DELETE && t->kind != TASK_RESTART &&
		(e = open_origin(h)) != ERR_OK))
		return e;
	if (h->sub.is_replaceable && !h->is_only_judged) {
		h->sub.is_replaceable = false;
		h->is_changed = true;
	}
	return functions[t->kind](h);
}

/* Whether it is an answer to the task, and nothing was written. */
static bool
is_outcome(enum err e)
{
	return e == ERR_OK || e == ERR_NO_EVENT || e == ERR_TAKEN ||
	       e == ERR_DENIED || e == ERR_BEHIND || e == ERR_INVALID ||
	       e == ERR_UNAVAILABLE || e == ERR_GROUP_FULL ||
	       e == ERR_GROUP_SETTINGS;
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

	return find_key(t, &k) ? parked_stream(t->parked_name, &k)
			       : slice("", 0);
}

struct slice
task_channel(struct task *t, uint32_t seat)
{
	unsigned char *name = t->channels[seat % TASK_CHANNELS];

	be_put64(
	    name, origin_hash(task_parked_stream(t)) + seat % TASK_CHANNELS);
	return slice(name, sizeof(t->channels[0]));
}

void
task_each_woken(
    struct task *t, void (*each)(void *arg, struct slice name), void *arg)
{
	struct subscription_key k;
	uint32_t i;

	if (t->wakes)
		each(arg, task_parked_stream(t));
	if (t->wrote_checkpoint && find_key(t, &k))
		each(arg, checkpoint_stream(t->checkpoint_name, &k));
	for (i = 0; i < TASK_CHANNELS && t->woken >> i != 0; i++)
		if ((t->woken >> i & 1) != 0)
			each(arg, task_channel(t, i));
}

static void
wake_on_replicas(void *tx, struct slice name)
{
	tbl_consumers_wake(tx, name);
}

enum err
task_apply(struct task *t, struct append_batch *batch, bool is_only_judged)
{
	struct handling h = {.task = t,
	    .batch = batch,
	    .tx = batch->rows->tx,
	    .now = batch->now / TICKS_PER_MS,
	    .keeps_links = true,
	    .is_only_judged = is_only_judged};

	assert(!is_only_judged || t->kind == TASK_ANSWER);
	t->known = 0;
	t->goes_on = t->wakes = t->wrote_checkpoint = t->may_be_lost = false;
	t->woken = 0;
	if ((t->outcome = carry_out(&h)) == ERR_OK)
		t->outcome = handling_save(&h);
	if (t->outcome == ERR_OK)
		task_each_woken(t, wake_on_replicas, h.tx);
	handling_close(&h);
	return is_outcome(t->outcome) ? ERR_OK : t->outcome;
}
