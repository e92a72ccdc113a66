/*
 * groups - PersistentSubscriptions, except Read: creating, changing, deleting
 * and listing consumer groups, and replaying their parked messages.
 */
#include "config.h"

#include "fcgi/grpc/call.h"
#include "fcgi/grpc/messages/group_info.h"
#include "fcgi/grpc/messages/group_settings.h"
#include "fcgi/grpc/services/services.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/groups.h"
#include "protocol/groups.pb-c.h"
#include "store/events/protobuf.h"
#include "store/groups/status.h"
#include "store/process/writer/submit.h"

#define MAX_BYTES 65536 /* of a request */

/* The names are borrowed from the call's message. */
static void
name_group(
    struct task *t, const Pb__StreamName *stream, ProtobufCBinaryData group)
{
	t->stream =
	    stream == NULL ? slice_str("$all") : protobuf_text(stream->name);
	t->name = protobuf_text(group);
}

/*
 * Name the group of a call's options.  Each kind of call has its own numbers
 * for the same fields, hence the macro.  Fails with ERR_INVALID.
 */
#define READ_GROUP(r, t, o, of_a_stream)                                     \
	((o) != NULL && (o)->feed_case != 0                                  \
		? (name_group(t,                                             \
		       (o)->feed_case == (of_a_stream) ? (o)->stream : NULL, \
		       (o)->group),                                          \
		      true)                                                  \
		: fail_because(r, ERR_INVALID,                               \
		      "The request must name a stream or $all."))

/* An empty message, or why not. */
static void
run_task(struct request *r, struct task *t)
{
	enum err e = groups_run(r, t);

	if (e == ERR_OK)
		protobuf_add_empty(&r->reply.body);
	else
		groups_fail(r, t->stream, t->name, e);
}

static void
configure_group(struct request *r, struct task *t)
{
	Pb__GroupRequest *m =
	    call_message(r, &pb__group_request__descriptor, MAX_BYTES);

	const Pb__GroupOptions *o;

	if (m == NULL)
		return;
	if ((o = m->options) == NULL) {
		fail_because(r, ERR_INVALID, "The request has no options.");
		return;
	}
	name_group(t, o->old_stream, o->group);
	if (o->feed_case == PB__GROUP_OPTIONS__FEED_STREAM)
		name_group(t, o->stream->stream, o->group);
	else if (o->feed_case == PB__GROUP_OPTIONS__FEED_ALL)
		name_group(t, NULL, o->group);
	if (t->stream.n == 0)
		groups_refuse(r, t, "The stream name is empty.");
	else if (group_settings_read(r, o, t))
		run_task(r, t);
}

static void
create_group(struct request *r)
{
	configure_group(r, &(struct task){.kind = TASK_CREATE});
}

static void
update_group(struct request *r)
{
	configure_group(r, &(struct task){.kind = TASK_CHANGE});
}

static void
delete_group(struct request *r)
{
	Pb__GroupDeletion *m =
	    call_message(r, &pb__group_deletion__descriptor, MAX_BYTES);
	struct task t = {.kind = TASK_DELETE};

	if (m != NULL && READ_GROUP(r, &t, m->options,
			     PB__GROUP_DELETION_OPTIONS__FEED_STREAM))
		run_task(r, &t);
}

/* Replay or discard the parked messages, up to stop_at if the call has one. */
static void
empty_parked(struct request *r, enum task_kind kind)
{
	Pb__ParkedRequest *m =
	    call_message(r, &pb__parked_request__descriptor, MAX_BYTES);
	struct task t = {.kind = kind};

	if (m == NULL ||
	    !READ_GROUP(r, &t, m->options, PB__PARKED_OPTIONS__FEED_STREAM))
		return;
	if (m->options->end_case == PB__PARKED_OPTIONS__END_STOP_AT) {
		if (m->options->stop_at < 0) {
			groups_refuse(r, &t,
			    "The number to stop at must not be negative.");
			return;
		}
		if (m->options->stop_at < TASK_MAX_MS)
			t.stay = m->options->stop_at + 1;
	}
	run_task(r, &t);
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

/* Print one group; without its name, a stream's groups; without either, all. */
static void
print_groups(struct request *r, const struct task *of)
{
	struct status_query q = {.stream = of->stream,
	    .name = of->name,
	    .who = r->who,
	    .wants_live = true,
	    .begin = group_info_begin,
	    .each = group_info_add,
	    .arg = &r->reply.body};
	enum err e = submit_query(r->server->store, &q);

	if (e == ERR_OK)
		group_info_end(&r->reply.body);
	else
		groups_fail(r, of->stream, of->name, e);
}

static void
get_info(struct request *r)
{
	Pb__GroupQuery *m =
	    call_message(r, &pb__group_query__descriptor, MAX_BYTES);
	struct task t = {.who = NULL};

	if (m == NULL || !READ_GROUP(r, &t, m->options,
			     PB__GROUP_QUERY_OPTIONS__FEED_STREAM))
		return;
	if (t.stream.n == 0 || t.name.n == 0)
		groups_fail(r, t.stream, t.name, ERR_NO_EVENT);
	else
		print_groups(r, &t);
}

static void
list_groups(struct request *r)
{
	Pb__GroupList *m =
	    call_message(r, &pb__group_list__descriptor, MAX_BYTES);
	struct task t = {.stream = slice("", 0), .name = slice("", 0)};
	const Pb__GroupListOptions *o;

	if (m == NULL)
		return;
	o = m->options;
	if (o == NULL ||
	    o->extent_case == PB__GROUP_LIST_OPTIONS__EXTENT__NOT_SET) {
		fail_because(r, ERR_INVALID,
		    "The request does not specify which groups to list.");
		return;
	}

	if (o->extent_case == PB__GROUP_LIST_OPTIONS__EXTENT_FEED)
		name_group(&t,
		    o->feed->feed_case == PB__GROUP_FEED__FEED_STREAM
			? o->feed->stream
			: NULL,
		    protobuf_bytes(slice("", 0)));
	print_groups(r, &t);
}

static void
restart_subsystem(struct request *r)
{
	if (call_message(r, &pb__nothing__descriptor, MAX_BYTES) != NULL &&
	    groups_restart(r))
		protobuf_add_empty(&r->reply.body);
}

const struct grpc_method grpc_groups_methods[] = {
    {GRPC_GROUPS "Create", CALLERS_ACCOUNTS, create_group, HANDLER_WAITS, true},
    {GRPC_GROUPS "Update", CALLERS_ACCOUNTS, update_group, HANDLER_WAITS, true},
    {GRPC_GROUPS "Delete", CALLERS_ACCOUNTS, delete_group, HANDLER_WAITS, true},
    {GRPC_GROUPS "GetInfo", CALLERS_ACCOUNTS, get_info, HANDLER_WAITS, false},
    {GRPC_GROUPS "List", CALLERS_ACCOUNTS, list_groups, HANDLER_WAITS, false},
    {GRPC_GROUPS "ReplayParked", CALLERS_ACCOUNTS, replay_parked, HANDLER_WAITS,
	true},
    {GRPC_GROUPS "TruncateParked", CALLERS_ACCOUNTS, truncate_parked,
	HANDLER_WAITS, true},
    {GRPC_GROUPS "RestartSubsystem", CALLERS_ACCOUNTS, restart_subsystem,
	HANDLER_WAITS, false},
    {.path = NULL},
};
