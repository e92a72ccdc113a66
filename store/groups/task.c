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
	return kind < TASK_FETCH || kind == TASK_RESTART;
}

static enum err
check_manager(const struct open_group *g)
{
	return identity_is_operator(g->task->who)
		   ? ERR_OK
		   : access_check_settings(g->tx, g->task->who);
}

static enum err
check_connector_group(const struct task *t)
{
	return !name_is_connector_group(t->stream, t->name) ||
		       identity_is_server(t->who) || identity_is_admin(t->who)
		   ? ERR_OK
		   : ERR_DENIED;
}

/* Whether the group's own acl lets the caller consume. */
static enum err
check_consumer(const struct open_group *g)
{
	const struct group_settings *s = &g->rec.settings;
	struct access_subject subject = {
	    .name = g->task->stream, .acl = slice(s->acl, s->acl_len)};

	return access_check_alone(g->tx, &subject, g->task->who);
}

/* For messages, who may read the stream if there is no other rule. */
static enum err
open_feed(struct open_group *g)
{
	const struct task *t = g->task;
	const bool is_admitted = task_is_management(t->kind) ||
				 name_is_connector_group(t->stream, t->name),
		   has_acl = g->rec.settings.acl_len > 0;
	enum err e;

	if (!is_admitted && has_acl && (e = check_consumer(g)) != ERR_OK)
		return e;
	/* Who wants no bare links skips them, unless others are connected. */
	if (t->kind == TASK_FETCH && !g->rec.has_consumers)
		g->keeps_links = consumers_want_links(g);
	return group_open(g, t->stream, t->who, is_admitted || has_acl);
}

/* False: no group can be called so. */
static bool
find_key(const struct task *t, struct group_key *k)
{
	return t->kind == TASK_EXPIRE ? parked_parse(t->stream, k)
				      : group_key_make(k, t->stream, t->name);
}

static enum err
expire_group(struct open_group *g)
{
	bool is_due;
	enum err e;

	if ((e = tbl_groups_get(g->tx, &g->key, &g->rec)) != ERR_OK ||
	    (e = group_open(g, group_key_stream(&g->key), identity_server(),
		 true)) != ERR_OK ||
	    (e = group_load(g)) != ERR_OK || (e = timeouts_run(g)) != ERR_OK ||
	    (e = checkpoint_is_due(g, &is_due)) != ERR_OK)
		return e;
	return is_due ? checkpoint_write(g) : ERR_OK;
}

/* There is no such group, but only readers of the stream may learn that. */
static enum err
report_missing(struct open_group *g)
{
	enum err e;

	g->rec = (struct group_record){.next = 0};
	e = open_feed(g);
	return e == ERR_OK ? ERR_NO_EVENT : e;
}

static enum err
execute_task(struct open_group *g)
{
	static enum err (*const functions[])(struct open_group *) = {
	    [TASK_CHANGE] = lifecycle_change,
	    [TASK_DELETE] = lifecycle_delete,
	    [TASK_REPLAY] = parked_replay,
	    [TASK_DISCARD] = parked_discard,
	    [TASK_REPLAY_ONE] = parked_remove,
	    [TASK_DISCARD_ONE] = parked_remove,
	    [TASK_PAUSE] = lifecycle_pause,
	    [TASK_RESUME] = lifecycle_pause,
	    [TASK_REPOSITION] = reposition_run,
	    [TASK_FETCH] = consumers_fetch,
	    [TASK_ACK] = acknowledge_run,
	    [TASK_JOIN] = consumers_join,
	    [TASK_LEAVE] = consumers_leave,
	    [TASK_EVICT] = consumers_leave,
	    [TASK_RESTART] = lifecycle_restart};
	const struct task *t = g->task;
	enum err e;

	if ((e = check_connector_group(t)) != ERR_OK ||
	    (task_is_management(t->kind) && (e = check_manager(g)) != ERR_OK))
		return e;
	if (!find_key(t, &g->key))
		return t->kind == TASK_CREATE ? ERR_INVALID : ERR_NO_EVENT;
	if (t->kind == TASK_EXPIRE)
		return expire_group(g);
	if (t->kind == TASK_CREATE)
		return lifecycle_create(g);
	e = tbl_groups_get(g->tx, &g->key, &g->rec);
	if (e == ERR_TAKEN)
		e = ERR_NO_EVENT;
	if (e == ERR_NO_EVENT && !task_is_management(t->kind))
		return report_missing(g);
	if (e != ERR_OK || (e = group_load(g)) != ERR_OK ||
	    (t->kind != TASK_DELETE && t->kind != TASK_RESTART &&
		(e = open_feed(g)) != ERR_OK))
		return e;
	if (g->rec.is_replaceable && !g->is_dry_run) {
		g->rec.is_replaceable = false;
		g->is_changed = true;
	}
	return functions[t->kind](g);
}

/* Whether it is the task's outcome, and nothing was written. */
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
	struct group_key k;

	return parked_parse(stream, &k);
}

struct slice
task_parked_stream(struct task *t)
{
	struct group_key k;

	return find_key(t, &k) ? parked_stream(t->parked_name, &k)
			       : slice("", 0);
}

struct slice
task_channel(struct task *t, uint32_t slot)
{
	unsigned char *name = t->channels[slot % TASK_CHANNELS];

	be_put64(name,
	    group_feed_hash(task_parked_stream(t)) + slot % TASK_CHANNELS);
	return slice(name, sizeof(t->channels[0]));
}

void
task_each_woken(
    struct task *t, void (*each)(void *arg, struct slice name), void *arg)
{
	struct group_key k;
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
task_apply(struct task *t, struct append_batch *batch, bool is_dry_run)
{
	struct open_group g = {.task = t,
	    .batch = batch,
	    .tx = batch->rows->tx,
	    .now = batch->now / TICKS_PER_MS,
	    .keeps_links = true,
	    .is_dry_run = is_dry_run};

	assert(
	    !is_dry_run || t->kind == TASK_ACK || t->kind == TASK_REPOSITION);
	t->known = 0;
	t->is_repeat = false;
	t->has_more = t->wakes = t->wrote_checkpoint = t->may_be_lost = false;
	t->woken = 0;
	if ((t->outcome = execute_task(&g)) == ERR_OK)
		t->outcome = group_save(&g);
	if (t->outcome == ERR_OK)
		task_each_woken(t, wake_on_replicas, g.tx);
	group_close(&g);
	return is_outcome(t->outcome) ? ERR_OK : t->outcome;
}
