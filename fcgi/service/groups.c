#include "config.h"

#include <inttypes.h>

#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/consistent_read.h"
#include "fcgi/service/groups.h"
#include "fcgi/service/members.h"
#include "fcgi/service/operations.h"
#include "lib/json/json.h"
#include "store/events/name.h"
#include "store/groups/status.h"
#include "store/process/role.h"
#include "store/process/store.h"
#include "store/process/writer/submit.h"

#define NAME_SHOWN 200 /* bytes, of a name that is invalid */

enum err
groups_run(struct request *r, struct task *t)
{
	enum err e;

	t->who = r->who;
	do
		e = submit_change(
		    r->server->store, &(struct change){.tasks = t});
	while (e == ERR_OK && t->has_more);
	return e;
}

/* An empty name is a fact too: clients look for both. */
static void
name_group(struct failure *f, struct slice stream, struct slice group)
{
	f->stream = stream.n > 0 ? stream : slice("", 0);
	f->group = group.n > 0 ? group : slice("", 0);
}

/* Clients compare these sentences, so they have KurrentDB's form. */
static bool
fail_named(struct request *r, enum err e, const char *before, const char *after)
{
	size_t n = r->failure.stream.n + r->failure.group.n,
	       shown = n <= GROUP_KEY_MAX ? n : NAME_SHOWN;
	struct slice stream = json_utf8_prefix(r->failure.stream, shown),
		     group = json_utf8_prefix(r->failure.group, shown);

	return fail_format(r, e, "%s group %.*s on stream %.*s%s.", before,
	    (int)group.n, group.p, (int)stream.n, stream.p, after);
}

bool
groups_fail(
    struct request *r, struct slice stream, struct slice group, enum err e)
{
	name_group(&r->failure, stream, group);
	if (e == ERR_TAKEN)
		return fail_named(
		    r, ERR_GROUP_EXISTS, "Subscription", " exists");
	if (e == ERR_NO_EVENT)
		return fail_named(
		    r, ERR_NO_GROUP, "Subscription", " does not exist");
	if (e == ERR_GROUP_CHANGED)
		return fail_named(r, e, "Subscription", " was dropped");
	if (e == ERR_GROUP_FULL)
		return fail_named(
		    r, e, "Maximum subscriptions reached for subscription", "");
	if (e == ERR_GROUP_SETTINGS)
		return fail_because(r, e,
		    "The position to start from is beyond the last commit "
		    "position, or was lost by a restore.");
	if (e == ERR_INVALID)
		return fail_because(r, e,
		    "The names of the group and its stream must be UTF-8 "
		    "without control characters, and at most 966 bytes in "
		    "total.");
	if (e == ERR_DENIED && name_is_connector_group(stream, group))
		return fail_titled(r, e, NULL,
		    "Groups on $all whose names start with $connector- belong "
		    "to connectors, and only members of $admins can use them.");
	if (e == ERR_DENIED)
		return fail_titled(r, e, NULL,
		    "Members of $ops can manage groups (by HTTP with "
		    "?rules=kurrentdb), but setting an acl requires permission "
		    "to write to $settings, and a group by tag, correlation id "
		    "or user-defined index requires the rights for that index. "
		    "Using a group requires being in "
		    "its acl, or, if it has none, permission to read the "
		    "stream.");
	return read_fail(r, e);
}

bool
groups_refuse(struct request *r, const struct task *t, const char *sentence)
{
	name_group(&r->failure, t->stream, t->name);
	return fail_because(r, ERR_GROUP_SETTINGS, sentence);
}

static void
forget_keys(void *keys)
{
	buf_reset(keys);
}

/* A status_each_f.  A restart would change nothing in an idle group. */
static enum err
add_key_if_active(void *keys, const struct status *s)
{
	struct group_key key;

	if (s->nconsumers + s->in_flight + s->waiting > 0 &&
	    group_key_make(&key, s->stream, s->name))
		buf_add(keys, &key, sizeof(key));
	return ERR_OK;
}

static enum err
restart_group(struct request *r, const struct group_key *key)
{
	struct task t = {.kind = TASK_RESTART,
	    .stream = group_key_stream(key),
	    .name = group_key_name(key)};
	enum err e = groups_run(r, &t);

	return e == ERR_NO_EVENT ? ERR_OK : e; /* it has just been deleted */
}

bool
groups_restart(struct request *r)
{
	struct buf keys = {0};
	struct status_query all = {.who = r->who,
	    .begin = forget_keys,
	    .each = add_key_if_active,
	    .arg = &keys};
	size_t at;
	enum err e;

	if (!operations_check_right(r) ||
	    !members_check_release(r, RELEASE_0_5, "restart the groups"))
		return false;
	if ((e = submit_query(r->server->store, &all)) == ERR_OK)
		e = buf_error(&keys);
	for (at = 0; e == ERR_OK && at < keys.n; at += sizeof(struct group_key))
		e = restart_group(r, (const void *)(keys.p + at));
	buf_fini(&keys);
	return e == ERR_OK || fail_with(r, e);
}

static bool
check_strategy(struct request *r, struct group_settings *s, struct slice name)
{
	struct slice shown = slice_str("with that number");

	if (name.n > 0) {
		shown = json_utf8_prefix(name, NAME_SHOWN);
		s->strategy = 0;
	}
	while (name.n > 0 && s->strategy < GROUP_STRATEGIES &&
	       !slice_is(name, group_strategy_name(s->strategy)))
		s->strategy++;
	s->numbers[GROUP_PREFER_ROUND_ROBIN] = s->strategy == GROUP_ROUND_ROBIN;
	return s->strategy < GROUP_STRATEGIES ||
	       fail_format(r, ERR_GROUP_SETTINGS,
		   "Consumer strategy %.*s does not exist. Use RoundRobin, "
		   "DispatchToSingle, Pinned or PinnedByCorrelation.",
		   (int)shown.n, shown.p);
}

static bool
check_numbers(struct request *r, const int64_t *n)
{
	const struct group_setting_info *m;
	unsigned int i;

	for (i = 0; i < GROUP_SETTINGS; i++) {
		m = group_setting_info(i);
		if (i != GROUP_START && (n[i] < m->min || n[i] > INT32_MAX))
			return fail_format(r, ERR_GROUP_SETTINGS,
			    "%s is %" PRId64 ", but must be from %" PRId64
			    " to %d.",
			    m->name, n[i], m->min, INT32_MAX);
	}
	return n[GROUP_BUFFER] > n[GROUP_BATCH] ||
	       fail_format(r, ERR_GROUP_SETTINGS,
		   "BufferSize is %" PRId64 ", but must be greater than "
		   "ReadBatchSize, which is %" PRId64 ".",
		   n[GROUP_BUFFER], n[GROUP_BATCH]);
}

bool
groups_check_settings(struct request *r, struct task *t, struct slice strategy)
{
	t->named = 1u << GROUP_START;
	t->settings.numbers[GROUP_AS_KURRENTDB] = r->as_kurrentdb;
	if (check_strategy(r, &t->settings, strategy) &&
	    check_numbers(r, t->settings.numbers))
		return true;
	name_group(&r->failure, t->stream, t->name);
	return false;
}

void
groups_park_expired(struct request *r, struct slice stream)
{
	struct task t = {.kind = TASK_EXPIRE, .stream = stream};
	struct role_view view;

	if (!task_is_parked_stream(t.stream))
		return;
	role_look(store_role(r->server->store), &view);
	if (view.kind == ROLE_NONE)
		return; /* a reader does not wait for a master */
	/* If this fails, they are parked the next time. */
	submit_change(r->server->store, &(struct change){.tasks = &t});
	/* The read must show what was just parked, replayed or discarded. */
	if (view.kind == ROLE_REPLICA)
		transaction_await_end(r->server->store, t.acked);
}
