#include "config.h"

#include <inttypes.h>

#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/groups.h"
#include "fcgi/service/read.h"
#include "store/base/conf.h"
#include "store/base/identity.h"
#include "store/node/clients_list.h"
#include "store/node/role.h"
#include "store/node/store.h"
#include "store/node/submit.h"

enum err
groups_run(struct request *r, struct task *t)
{
	enum err e;

	t->who = r->who;
	do
		e = submit_change(
		    r->server->store, &(struct change){.tasks = t});
	while (e == ERR_OK && t->goes_on);
	return e;
}

/* An empty name is a fact too: clients look for both. */
static void
name_group(struct failure *f, struct slice stream, struct slice group)
{
	f->stream = stream.n > 0 ? stream : slice("", 0);
	f->group = group.n > 0 ? group : slice("", 0);
}

bool
groups_fail(
    struct request *r, struct slice stream, struct slice group, enum err e)
{
	name_group(&r->failure, stream, group);
	if (e == ERR_TAKEN)
		return fail_because(r, ERR_GROUP_EXISTS,
		    "The stream already has a consumer group with this name.");
	if (e == ERR_INVALID)
		return fail_because(r, e,
		    "The names of the group and its stream must be UTF-8 "
		    "without control characters, and at most 966 bytes in "
		    "total.");
	if (e == ERR_DENIED)
		return fail_titled(r, e, NULL,
		    "Members of $ops can manage groups (by HTTP with "
		    "?rules=kurrentdb), but setting an acl requires permission "
		    "to write to $settings. Using a group requires being in "
		    "its acl, or, if it has none, permission to read the "
		    "stream.");
	return read_fail(r, e == ERR_NO_EVENT ? ERR_NO_GROUP : e);
}

enum err
groups_list_consumers(const struct request *r, struct clients_list *list)
{
	enum err e = clients_list_read(list, r->server->conf->data);
	size_t i;

	if (identity_is_signed_in(r->who))
		return e;
	for (i = 0; i < list->ncalls; i++)
		if (list->calls[i].who.login[0] != '\0')
			list->calls[i].who = (struct clients_who){.port = 0};
	return e;
}

bool
groups_have_room(const struct request *r, struct slice stream,
    struct slice group, int64_t limit)
{
	const char *dir = r->server->conf->data;
	struct clients_list list;
	int64_t signed_in = 0;
	size_t i;

	if (limit == 0 ||
	    (int64_t)clients_count_consumers(dir, stream, group) < limit)
		return true;
	if (!identity_is_signed_in(r->who) ||
	    clients_list_read(&list, dir) != ERR_OK)
		return false;
	for (i = 0; i < list.ncalls; i++)
		signed_in += clients_consumes(&list.calls[i], stream, group) &&
			     list.calls[i].who.login[0] != '\0';
	clients_list_fini(&list);
	return signed_in < limit;
}

bool
groups_fail_full(
    struct request *r, struct slice stream, struct slice group, int64_t limit)
{
	groups_fail(r, stream, group, ERR_GROUP_FULL);
	buf_printf(&r->failure.sentence,
	    "The group's settings allow at most %" PRId64 " consumers.", limit);
	return false;
}

/*
 * PinnedByCorrelation is carried out as Pinned, which keeps each stream in
 * order.
 */
static bool
check_strategy(
    struct request *r, struct subscription_settings *s, struct slice name)
{
	if (slice_is(name, "PinnedByCorrelation"))
		name = slice_str("Pinned");
	if (name.n > 0)
		s->strategy = 0;
	while (name.n > 0 && s->strategy < SUBSCRIPTION_STRATEGIES &&
	       !slice_is(name, subscription_strategy_name(s->strategy)))
		s->strategy++;
	s->numbers[SUBSCRIPTION_ROUND_ROBIN] =
	    s->strategy == SUBSCRIPTION_BY_TURNS;
	return s->strategy < SUBSCRIPTION_STRATEGIES ||
	       fail_because(r, ERR_GROUP_SETTINGS,
		   "The strategy must be RoundRobin, DispatchToSingle, Pinned "
		   "or PinnedByCorrelation.");
}

static bool
check_numbers(struct request *r, const int64_t *n)
{
	const struct subscription_member *m;
	unsigned int i;

	for (i = 0; i < SUBSCRIPTION_SETTINGS; i++) {
		m = subscription_member(i);
		if (i != SUBSCRIPTION_START &&
		    (n[i] < m->least || n[i] > INT32_MAX))
			return fail_format(r, ERR_GROUP_SETTINGS,
			    "%s is %" PRId64 ", but must be from %" PRId64
			    " to %d.",
			    m->name, n[i], m->least, INT32_MAX);
	}
	return n[SUBSCRIPTION_BUFFER] > n[SUBSCRIPTION_BATCH] ||
	       fail_because(r, ERR_GROUP_SETTINGS,
		   "The group's buffer size must be greater than its read "
		   "batch size.");
}

bool
groups_check_settings(struct request *r, struct task *t, struct slice strategy)
{
	if (check_strategy(r, &t->settings, strategy) &&
	    check_numbers(r, t->settings.numbers))
		return true;
	name_group(&r->failure, t->stream, t->name);
	return false;
}

void
groups_settle_parked(struct request *r, struct slice stream)
{
	struct task t = {.kind = TASK_SETTLE, .stream = stream};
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
		run_await_end(r->server->store, t.acked);
}
