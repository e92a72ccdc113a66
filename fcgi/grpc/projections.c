/*
 * projections - Projections: gRPC clients make them, change them, and
 * ask how they are and what they have computed.
 */
#include "config.h"

#include "fcgi/grpc/call.h"
#include "fcgi/grpc/errors.h"
#include "fcgi/grpc/value.h"
#include "fcgi/http/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/service/projection_status.h"
#include "fcgi/service/projections.h"
#include "protocol/projections.pb-c.h"
#include "store/base/identity.h"
#include "store/base/json.h"
#include "store/events/message.h"
#include "store/projections/projected.h"

#define MOST_BYTES (PROJECTION_MAX_SOURCE + 4096) /* of a message */

/* Of a refusal, what its HTTP status is to clients of this service. */
static const struct {
	int http;
	enum grpc_status status;
	const char *exception;
} statuses[] = {
    {401, GRPC_DENIED, "access-denied"},
    {404, GRPC_NOT_FOUND, NULL},
    {409, GRPC_PRECONDITION, NULL},
    {501, GRPC_UNIMPLEMENTED, NULL},
};

static void
settle_status(struct request *r)
{
	const size_t n = sizeof(statuses) / sizeof(statuses[0]);
	size_t i = 0;

	while (i < n && statuses[i].http != r->reply.status)
		i++;
	if (i < n)
		grpc_refuse_as(
		    &r->reply, statuses[i].status, statuses[i].exception);
}

static void
answer_done(struct request *r, bool is_done)
{
	if (is_done)
		message_add_nothing(&r->reply.body);
	else
		settle_status(r);
}

/* NULL: the reply says that the call has none. */
static const void *
check_options(struct request *r, const void *options)
{
	if (options == NULL)
		reply_refuse_why(&r->reply, 400, "Bad Request",
		    "The request has no options.");
	return options;
}

/* Of a one-time projection there is only the source: it gets a name. */
static struct projection_wanted
wanted_by(const Pb__NewProjection *o)
{
	struct projection_wanted w = {.mode = PROJECTION_ONE_TIME,
	    .source = message_text(o->source),
	    .is_enabled = true};

	if (o->mode_case == PB__NEW_PROJECTION__MODE_TRANSIENT) {
		w.mode = PROJECTION_TRANSIENT;
		w.name = message_text(o->transient->name);
	} else if (o->mode_case == PB__NEW_PROJECTION__MODE_CONTINUOUS) {
		w.mode = PROJECTION_CONTINUOUS;
		w.name = message_text(o->continuous->name);
		w.emits = o->continuous->emits;
		w.tracks_emitted = o->continuous->tracks_emitted;
	}
	return w;
}

static void
create_projection(struct request *r)
{
	const Pb__NewProjectionRequest *m = call_message(
	    r, &pb__new_projection_request__descriptor, MOST_BYTES);
	struct projection_wanted w;
	char text[GUID_TEXT_LEN + 1];
	bool is_made;

	if (m == NULL || check_options(r, m->options) == NULL)
		return;
	w = wanted_by(m->options);
	is_made = projections_may_make(r, w.mode) &&
		  (w.name = projections_name(r, w.mode, w.name, text)).n > 0 &&
		  projections_make(r, &w);
	answer_done(r, is_made);
	if (r->reply.status == 409)
		grpc_refuse_as(&r->reply, GRPC_EXISTS, NULL);
}

static void
update_projection(struct request *r)
{
	const Pb__ProjectionSourceRequest *m = call_message(
	    r, &pb__projection_source_request__descriptor, MOST_BYTES);
	const Pb__ProjectionSource *o;
	struct slice name;
	bool emits;

	if (m == NULL || (o = check_options(r, m->options)) == NULL)
		return;
	name = message_text(o->name);
	emits = o->emitting_case == PB__PROJECTION_SOURCE__EMITTING_EMITS &&
		o->emits != 0;
	answer_done(
	    r, projections_may_change(r, name) &&
		   projections_set_source(r, name, message_text(o->source),
		       o->emitting_case == PB__PROJECTION_SOURCE__EMITTING_EMITS
			   ? &emits
			   : NULL));
}

/* Of a call for an existing projection; NULL: the reply refuses it. */
static const Pb__ProjectionOptions *
read_options(struct request *r)
{
	const Pb__ProjectionRequest *m =
	    call_message(r, &pb__projection_request__descriptor, MOST_BYTES);

	return m == NULL ? NULL : check_options(r, m->options);
}

static void
delete_projection(struct request *r)
{
	const Pb__ProjectionOptions *o = read_options(r);

	if (o != NULL)
		answer_done(
		    r, projections_delete(r, message_text(o->name), o->flag));
}

static void
command_projection(struct request *r, enum projection_command c)
{
	const Pb__ProjectionOptions *o = read_options(r);

	if (o != NULL)
		answer_done(
		    r, projections_command(r, message_text(o->name), c));
}

static void
disable_projection(struct request *r)
{
	command_projection(r, PROJECTION_DISABLE);
}

static void
enable_projection(struct request *r)
{
	command_projection(r, PROJECTION_ENABLE);
}

static void
reset_projection(struct request *r)
{
	command_projection(r, PROJECTION_RESET);
}

static void
refuse_shown(struct request *r, enum err e)
{
	projection_refuse(r, e);
	settle_status(r);
}

/* What has no state yet has an empty one. */
static void
answer_computed(struct request *r, struct slice json)
{
	Pb__ComputedResponse m = PB__COMPUTED_RESPONSE__INIT;
	struct buf value = {0};
	struct json_value v;

	if (!json_parse(&v, json, NULL))
		json_parse(&v, slice_str("{}"), NULL);
	value_add(&value, v);
	m.value = message_bytes(buf_slice(&value));
	message_add(&r->reply.body, &m.base);
	buf_fini_part(&value, &r->reply.body);
}

static void
tell_computed(struct request *r, bool wants_result)
{
	const Pb__ComputedRequest *m =
	    call_message(r, &pb__computed_request__descriptor, MOST_BYTES);
	struct projected_query q = {.wants_result = wants_result};
	const Pb__ComputedOptions *o;
	struct buf json = {0};
	enum err e;

	if (m == NULL || (o = check_options(r, m->options)) == NULL)
		return;
	q.partition = message_text(o->partition);
	e = projection_computed(r, message_text(o->name), &q, &json);
	if (e == ERR_OK)
		answer_computed(r, buf_slice(&json));
	else
		refuse_shown(r, e);
	buf_fini_part(&json, &r->reply.body);
}

static void
tell_state(struct request *r)
{
	tell_computed(r, false);
}

static void
tell_result(struct request *r)
{
	tell_computed(r, true);
}

static void
add_standing(void *arg, const struct projection_standing *s)
{
	Pb__StandingResponse m = PB__STANDING_RESPONSE__INIT;
	Pb__Standing d = PB__STANDING__INIT;
	struct request *r = arg;

	d.version = s->version;
	d.epoch = -1;
	d.name = d.effective_name = message_bytes(s->name);
	d.status = message_bytes(s->status);
	d.reason = message_bytes(s->reason);
	d.mode = message_bytes(s->mode);
	d.position = d.checkpoint = message_bytes(s->position);
	d.progress = (float)s->progress;
	d.handled = s->handled;
	m.standing = &d;
	message_add(&r->reply.body, &m.base);
}

static void
tell_statistics(struct request *r)
{
	static const enum projections_kind kinds[] = {
	    [PB__STANDING_OPTIONS__WHICH_ALL] = PROJECTIONS_ANY,
	    [PB__STANDING_OPTIONS__WHICH_TRANSIENT] = PROJECTIONS_TRANSIENT,
	    [PB__STANDING_OPTIONS__WHICH_CONTINUOUS] = PROJECTIONS_CONTINUOUS,
	    [PB__STANDING_OPTIONS__WHICH_ONE_TIME] = PROJECTIONS_ONE_TIME};
	const struct projection_telling t = {add_standing, r};
	const Pb__StandingRequest *m =
	    call_message(r, &pb__standing_request__descriptor, MOST_BYTES);
	const Pb__StandingOptions *o;
	enum err e;

	if (m == NULL || (o = check_options(r, m->options)) == NULL)
		return;
	e = o->which_case == PB__STANDING_OPTIONS__WHICH_NAME
		? projection_tell(r, message_text(o->name), &t)
		: projections_each(r, kinds[o->which_case], &t);
	if (e != ERR_OK)
		refuse_shown(r, e);
}

/* They run in a program that the system starts anew when it has to be. */
static void
restart_subsystem(struct request *r)
{
	if (call_message(r, &pb__nothing__descriptor, MOST_BYTES) == NULL)
		return;
	if (identity_is_admin(r->who))
		message_add_nothing(&r->reply.body);
	else
		reply_error(&r->reply, ERR_DENIED);
}

#define PROJECTIONS "/event_store.client.projections.Projections/"

const struct resource h_grpc_projections_resources[] = {
    {PROJECTIONS "Create", WRITE_CALL(RESOURCE_WAITS, create_projection)},
    {PROJECTIONS "Update", WRITE_CALL(RESOURCE_WAITS, update_projection)},
    {PROJECTIONS "Delete", WRITE_CALL(RESOURCE_WAITS, delete_projection)},
    {PROJECTIONS "Disable", WRITE_CALL(RESOURCE_WAITS, disable_projection)},
    {PROJECTIONS "Enable", WRITE_CALL(RESOURCE_WAITS, enable_projection)},
    {PROJECTIONS "Reset", WRITE_CALL(RESOURCE_WAITS, reset_projection)},
    {PROJECTIONS "State", CALL(RESOURCE_READS, tell_state)},
    {PROJECTIONS "Result", CALL(RESOURCE_READS, tell_result)},
    {PROJECTIONS "Statistics", CALL(RESOURCE_READS, tell_statistics)},
    {PROJECTIONS "RestartSubsystem", CALL(RESOURCE_READS, restart_subsystem)},
    {.path = NULL},
};
