/*
 * groups - PersistentSubscriptions, but for Read: consumer groups are
 * made, changed, deleted and looked after.
 */
#include "config.h"

#include "fcgi/grpc/call.h"
#include "fcgi/grpc/errors.h"
#include "fcgi/grpc/group_info.h"
#include "fcgi/grpc/group_settings.h"
#include "fcgi/http/group_reply.h"
#include "fcgi/http/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/groups.h"
#include "protocol/groups.pb-c.h"
#include "store/base/conf.h"
#include "store/base/identity.h"
#include "store/events/message.h"
#include "store/node/clients_list.h"
#include "store/node/submit.h"
#include "store/subscriptions/status.h"

#define MOST_BYTES 65536 /* of a request */

static bool
refuse_call(struct request *r, const char *why)
{
	return reply_refuse_why(&r->reply, 400, "Bad Request", why);
}

/* Names stand in the page, where the message is, until the call has ended. */
static void
name_group(
    struct request *r, const Pb__StreamName *stream, ProtobufCBinaryData group)
{
	r->args[0] =
	    stream == NULL ? slice_str("$all") : message_text(stream->name);
	r->args[1] = message_text(group);
}

/*
 * Note of which group a call's options speak; all of them name it in the same
 * way, with other numbers.  False: they do not, and the reply says so.
 */
#define TAKE_GROUP(r, o, of_a_stream)                                        \
	((o) != NULL && (o)->feed_case != 0                                  \
		? (name_group(r,                                             \
		       (o)->feed_case == (of_a_stream) ? (o)->stream : NULL, \
		       (o)->group),                                          \
		      true)                                                  \
		: refuse_call(r, "The request must name a stream or $all."))

/* An empty message, or why not. */
static void
manage(struct request *r, struct task *t)
{
	enum err e = managing_run(r, t);

	if (e == ERR_OK)
		message_add_nothing(&r->reply.body);
	else
		group_refuse(r, e);
}

static void
set_up(struct request *r, struct task *t)
{
	Pb__GroupRequest *m =
	    call_message(r, &pb__group_request__descriptor, MOST_BYTES);
	char why[SUBSCRIPTION_WHY_SIZE];
	const Pb__GroupOptions *o;

	if (m == NULL)
		return;
	if ((o = m->options) == NULL) {
		refuse_call(r, "The request has no options.");
		return;
	}
	name_group(r, o->old_stream, o->group);
	if (o->feed_case == PB__GROUP_OPTIONS__FEED_STREAM)
		name_group(r, o->stream->stream, o->group);
	else if (o->feed_case == PB__GROUP_OPTIONS__FEED_ALL)
		name_group(r, NULL, o->group);
	switch (group_call_settings(o, &t->settings, why)) {
	case GROUP_CALL_FIT:
		manage(r, t);
		break;
	case GROUP_CALL_MALFORMED:
		refuse_call(r, why);
		break;
	case GROUP_CALL_UNFIT:
		group_refuse_settings(r, why);
		break;
	}
}

static void
create_group(struct request *r)
{
	set_up(r, &(struct task){.kind = TASK_MAKE});
}

static void
update_group(struct request *r)
{
	set_up(r, &(struct task){.kind = TASK_CHANGE});
}

static void
delete_group(struct request *r)
{
	Pb__GroupDeletion *m =
	    call_message(r, &pb__group_deletion__descriptor, MOST_BYTES);

	if (m != NULL &&
	    TAKE_GROUP(r, m->options, PB__GROUP_DELETION_OPTIONS__FEED_STREAM))
		manage(r, &(struct task){.kind = TASK_DELETE});
}

/* Those below the number at which it stops, if it names any. */
static void
empty_parked(struct request *r, enum task_kind kind)
{
	Pb__ParkedRequest *m =
	    call_message(r, &pb__parked_request__descriptor, MOST_BYTES);
	struct task t = {.kind = kind};

	if (m == NULL ||
	    !TAKE_GROUP(r, m->options, PB__PARKED_OPTIONS__FEED_STREAM))
		return;
	if (m->options->end_case == PB__PARKED_OPTIONS__END_STOP_AT) {
		if (m->options->stop_at < 0) {
			refuse_call(
			    r, "The number to stop at must be 0 or more.");
			return;
		}
		if (m->options->stop_at < TASK_MOST_MS)
			t.stay = m->options->stop_at + 1;
	}
	manage(r, &t);
}

static void
replay_parked(struct request *r)
{
	empty_parked(r, TASK_REPLAY);
}

static void
truncate_parked(struct request *r)
{
	empty_parked(r, TASK_DISCARD);
}

/* What is told of groups, and of their consumers at this node. */
struct telling {
	struct buf *body;
	struct clients_list clients;
};

static void
begin_telling(void *telling)
{
	group_info_begin(((struct telling *)telling)->body);
}

/* A status_each_f. */
static enum err
tell_of_group(void *telling, const struct status *s)
{
	struct telling *t = telling;

	group_info_add(t->body, s, &t->clients);
	return ERR_OK;
}

/* One group, those of a stream, or without a name all that there are. */
static void
tell_of_groups(struct request *r)
{
	struct telling t = {.body = &r->reply.body};
	struct status_query q = {.stream = r->args[0],
	    .name = r->args[1],
	    .who = r->who,
	    .begin = begin_telling,
	    .each = tell_of_group,
	    .arg = &t};
	enum err e;

	/* Without it no consumers are told of. */
	if (clients_list_read(&t.clients, r->server->conf->data) != ERR_OK)
		t.clients.ncalls = 0;
	e = submit_query(r->server->store, &q);
	clients_list_fini(&t.clients);
	if (e == ERR_OK)
		group_info_end(&r->reply.body);
	else
		group_refuse(r, e);
}

static void
get_info(struct request *r)
{
	Pb__GroupQuery *m =
	    call_message(r, &pb__group_query__descriptor, MOST_BYTES);

	if (m == NULL ||
	    !TAKE_GROUP(r, m->options, PB__GROUP_QUERY_OPTIONS__FEED_STREAM))
		return;
	if (r->args[0].n == 0 || r->args[1].n == 0)
		group_refuse(r, ERR_NO_EVENT);
	else
		tell_of_groups(r);
}

static void
list_groups(struct request *r)
{
	Pb__GroupList *m =
	    call_message(r, &pb__group_list__descriptor, MOST_BYTES);
	const Pb__GroupListOptions *o;

	if (m == NULL)
		return;
	o = m->options;
	if (o == NULL ||
	    o->extent_case == PB__GROUP_LIST_OPTIONS__EXTENT__NOT_SET) {
		refuse_call(
		    r, "The request does not specify which groups to list.");
		return;
	}
	r->args[0] = r->args[1] = slice("", 0);
	if (o->extent_case == PB__GROUP_LIST_OPTIONS__EXTENT_FEED)
		name_group(r,
		    o->feed->feed_case == PB__GROUP_FEED__FEED_STREAM
			? o->feed->stream
			: NULL,
		    message_bytes(slice("", 0)));
	tell_of_groups(r);
}

/* There is nothing to restart: a group is what its rows say. */
static void
restart_subsystem(struct request *r)
{
	Pb__Nothing *m = call_message(r, &pb__nothing__descriptor, MOST_BYTES);

	if (m == NULL)
		return;
	if (identity_is_operator(r->who) || identity_is_admin(r->who))
		message_add_nothing(&r->reply.body);
	else
		reply_error(&r->reply, ERR_DENIED);
}

#define GROUPS                                          \
	"/event_store.client.persistent_subscriptions." \
	"PersistentSubscriptions/"

const struct resource h_grpc_groups_resources[] = {
    {GROUPS "Create", WRITE_CALL(RESOURCE_WAITS, create_group)},
    {GROUPS "Update", WRITE_CALL(RESOURCE_WAITS, update_group)},
    {GROUPS "Delete", WRITE_CALL(RESOURCE_WAITS, delete_group)},
    {GROUPS "GetInfo", CALL(RESOURCE_WAITS, get_info)},
    {GROUPS "List", CALL(RESOURCE_WAITS, list_groups)},
    {GROUPS "ReplayParked", WRITE_CALL(RESOURCE_WAITS, replay_parked)},
    {GROUPS "TruncateParked", WRITE_CALL(RESOURCE_WAITS, truncate_parked)},
    {GROUPS "RestartSubsystem", CALL(RESOURCE_WAITS, restart_subsystem)},
    {.path = NULL},
};
