/*
 * projections - Projections: creating and changing them, their status, state
 * and results.
 */
#include "config.h"

#include <inttypes.h>

#include "fcgi/grpc/call.h"
#include "fcgi/grpc/messages/value.h"
#include "fcgi/grpc/services/services.h"
#include "fcgi/server/request.h"
#include "fcgi/service/projections/engine_version.h"
#include "fcgi/service/projections/projections.h"
#include "fcgi/service/projections/status.h"
#include "lib/identity.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "protocol/projections.pb-c.h"
#include "store/events/page.h"
#include "store/events/protobuf.h"
#include "store/projections/progress.h"

#define MAX_BYTES (PROJECTION_MAX_SOURCE + 4096) /* of a message */

/* Clients know these refusals only by KurrentDB's words, with UNKNOWN. */
#define TITLE_OF_CONFLICT \
	"Envelope callback expected Updated, received OperationFailed instead"
#define TITLE_OF_OPTIONS "Exception was thrown by handler"

static void
reply_done(struct request *r, bool is_done)
{
	if (is_done) {
		protobuf_add_empty(&r->reply.body);
	} else if (r->failure.err == ERR_CONFLICT) {
		r->failure.err = ERR_PROJECTION_REFUSED;
		r->failure.title = TITLE_OF_CONFLICT;
	} else if (r->failure.err == ERR_PROJECTION_EXISTS) {
		/* The clients' manuals have applications look for this word. */
		r->failure.title = "Conflict";
	}
}

/* Returns the options; fails with ERR_INVALID if the call has none. */
static const void *
check_options(struct request *r, const void *options)
{
	if (options == NULL)
		fail_because(r, ERR_INVALID, "The request has no options.");
	return options;
}

/* KurrentDB accepts any source; the status shows that it cannot be run. */
static struct projection_source
source_of(ProtobufCBinaryData text)
{
	return (struct projection_source){.text = protobuf_text(text),
	    .dialect = PROJECTION_KURRENTDB,
	    .is_implied = true,
	    .may_be_faulty = true};
}

static bool
print_properties(struct request *r, struct buf *json,
    Pb__Property *const *properties, size_t n)
{
	struct page *scratch;
	enum err e;

	if (n == 0)
		return true;
	scratch = page_new();
	e = value_print_object(json, properties, n, scratch);
	page_free(&scratch);
	if (e != ERR_OK)
		return fail_because(
		    r, e, "The properties are malformed or nested too deeply.");
	return !buf_failed(json) || fail_with(r, ERR_NO_MEMORY);
}

/*
 * Python's client sends 0 for "v1" and 1 for "v2", which KurrentDB takes for
 * version 1.  An application may rely on what it asked for or on what it got,
 * so it gets both: the state streams, and the results.
 */
static void
correct_pythons_engine(
    struct projection_spec *w, const struct request *r, int sent)
{
	if (sent != 1 || w->tracks_emitted ||
	    !slice_starts(request_header(r, HEADER_USER_AGENT), "grpc-python"))
		return;
	w->engine_version = PROJECTION_ENGINE_2;
	w->computes_as_1 = true;
}

static bool
check_spec(struct request *r, const struct projection_spec *w)
{
	if (w->tracks_emitted && !w->emits)
		return fail_titled(r, ERR_PROJECTION_REFUSED, TITLE_OF_OPTIONS,
		    "Emitted streams can be tracked only if the projection may "
		    "emit.");
	if (engine_version_check(r, w))
		return true;
	if (w->tracks_emitted && w->engine_version == PROJECTION_ENGINE_2) {
		r->failure.err = ERR_PROJECTION_REFUSED;
		r->failure.title = TITLE_OF_OPTIONS;
	}
	return false;
}

/* A one-time projection comes without a name; it gets a generated one. */
static struct projection_spec
spec_of(const Pb__NewProjection *o)
{
	struct projection_spec w = {.mode = PROJECTION_ONE_TIME,
	    .source = source_of(o->source),
	    .engine_version = o->engine > 0 ? o->engine : PROJECTION_ENGINE_1,
	    .is_enabled = true};

	if (o->mode_case == PB__NEW_PROJECTION__MODE_TRANSIENT) {
		w.mode = PROJECTION_TRANSIENT;
		w.name = protobuf_text(o->transient->name);
	} else if (o->mode_case == PB__NEW_PROJECTION__MODE_CONTINUOUS) {
		w.mode = PROJECTION_CONTINUOUS;
		w.name = protobuf_text(o->continuous->name);
		w.emits = o->continuous->emits;
		w.tracks_emitted = o->continuous->tracks_emitted;
	}
	return w;
}

static void
create_projection(struct request *r)
{
	const Pb__NewProjectionRequest *m =
	    call_message(r, &pb__new_projection_request__descriptor, MAX_BYTES);
	struct projection_spec w;
	char text[GUID_TEXT_LEN + 1];
	struct buf properties = {0};
	bool is_valid;

	if (m == NULL || check_options(r, m->options) == NULL)
		return;
	w = spec_of(m->options);
	correct_pythons_engine(&w, r, m->options->engine);
	is_valid = projections_may_create(r, w.mode) && check_spec(r, &w) &&
		   (w.name = projections_name(r, w.mode, w.name, text)).n > 0 &&
		   print_properties(r, &properties, m->options->properties,
		       m->options->n_properties);
	w.source.properties = buf_slice(&properties);
	reply_done(r, is_valid && projections_create(r, &w));
	buf_fini(&properties);
}

static void
update_projection(struct request *r)
{
	const Pb__ProjectionSourceRequest *m = call_message(
	    r, &pb__projection_source_request__descriptor, MAX_BYTES);
	const Pb__ProjectionSource *o;
	struct projection_source source;
	struct buf properties = {0};
	struct slice name;
	bool has_emits, emits, is_valid;

	if (m == NULL || (o = check_options(r, m->options)) == NULL)
		return;
	name = protobuf_text(o->name);
	source = source_of(o->source);
	has_emits = o->emitting_case == PB__PROJECTION_SOURCE__EMITTING_EMITS;
	emits = has_emits && o->emits != 0;
	is_valid =
	    projections_may_change(r, name) &&
	    print_properties(r, &properties, o->properties, o->n_properties);
	source.properties = buf_slice(&properties);
	reply_done(r, is_valid && projections_set_source(r, name, &source,
				      has_emits ? &emits : NULL));
	buf_fini(&properties);
}

/*
 * The options of a call for an existing projection.  NULL: the request has
 * failed.
 */
static const Pb__ProjectionOptions *
read_options(struct request *r)
{
	const Pb__ProjectionRequest *m =
	    call_message(r, &pb__projection_request__descriptor, MAX_BYTES);

	return m == NULL ? NULL : check_options(r, m->options);
}

static void
delete_projection(struct request *r)
{
	const Pb__ProjectionOptions *o = read_options(r);

	if (o != NULL)
		reply_done(
		    r, projections_delete(r, protobuf_text(o->name), o->flag));
}

static void
command_projection(struct request *r, enum projection_command c)
{
	const Pb__ProjectionOptions *o = read_options(r);

	if (o != NULL)
		reply_done(
		    r, projections_command(r, protobuf_text(o->name), c));
}

static void
disable_projection(struct request *r)
{
	const Pb__ProjectionOptions *o = read_options(r);

	if (o != NULL)
		reply_done(
		    r, projections_command(r, protobuf_text(o->name),
			   o->flag ? PROJECTION_DISABLE : PROJECTION_ABORT));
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

/* A projection without a state yet has an empty object. */
static void
reply_computed(struct request *r, struct slice json)
{
	Pb__ComputedResponse m = PB__COMPUTED_RESPONSE__INIT;
	struct buf value = {0};
	struct json_value v;

	if (!json_parse(&v, json, NULL))
		json_parse(&v, slice_str("{}"), NULL);
	value_add(&value, v);
	m.value = protobuf_bytes(buf_slice(&value));
	protobuf_add(&r->reply.body, &m.base);
	buf_fini_part(&value, &r->reply.body);
}

static void
get_computed(struct request *r, bool wants_result)
{
	const Pb__ComputedRequest *m =
	    call_message(r, &pb__computed_request__descriptor, MAX_BYTES);
	struct progress_query q = {.wants_result = wants_result};
	const Pb__ComputedOptions *o;
	struct buf json = {0};
	enum err e;

	if (m == NULL || (o = check_options(r, m->options)) == NULL)
		return;
	q.partition = protobuf_text(o->partition);
	e = projection_computed(r, protobuf_text(o->name), &q, &json);
	if (e == ERR_OK)
		reply_computed(r, buf_slice(&json));
	else
		projection_fail(r, e, protobuf_text(o->name));
	buf_fini_part(&json, &r->reply.body);
}

static void
get_state(struct request *r)
{
	get_computed(r, false);
}

static void
get_result(struct request *r)
{
	get_computed(r, true);
}

/*
 * A projection records its place in $all as "C:11/P:11", with HTTP's position
 * of the event.  Clients compare it with what their appends return, which is 1
 * more.  The places in streams may follow, after a semicolon.
 */
static void
print_position(struct buf *b, const struct projection_status *s)
{
	struct slice rest = s->position, commit = slice_take(&rest, '/');
	int64_t n;

	if (s->is_builtin || rest.p == NULL || !slice_starts(commit, "C:") ||
	    !json_int(slice_from(commit, strlen("C:")), &n) || n == INT64_MAX) {
		buf_add_slice(b, s->position);
		return;
	}
	buf_printf(b, "C:%" PRId64 "/P:%" PRId64, n + 1, n + 1);
	buf_add_slice(b, slice_from(rest, slice_find(rest, ';')));
}

static void
add_status(void *arg, const struct projection_status *s)
{
	Pb__StandingResponse m = PB__STANDING_RESPONSE__INIT;
	Pb__Standing d = PB__STANDING__INIT;
	struct request *r = arg;
	struct buf position = {0};

	print_position(&position, s);
	d.busy_ms = s->busy_ms;
	d.version = s->version;
	d.epoch = s->epoch;
	d.cached = (int32_t)s->cached;
	d.name = d.effective_name = protobuf_bytes(s->name);
	d.status = protobuf_bytes(s->status);
	d.reason = protobuf_bytes(s->reason);
	d.mode = protobuf_bytes(s->mode);
	d.position = d.checkpoint = protobuf_bytes(buf_slice(&position));
	d.progress = (float)s->progress;
	d.handled = s->handled_since;
	d.buffered = s->buffered;
	m.standing = &d;
	protobuf_add(&r->reply.body, &m.base);
	buf_fini_part(&position, &r->reply.body);
}

static void
get_statistics(struct request *r)
{
	static const enum projections_kind kinds[] = {
	    [PB__STANDING_OPTIONS__WHICH_ALL] = PROJECTIONS_ANY,
	    [PB__STANDING_OPTIONS__WHICH_TRANSIENT] = PROJECTIONS_TRANSIENT,
	    [PB__STANDING_OPTIONS__WHICH_CONTINUOUS] = PROJECTIONS_CONTINUOUS,
	    [PB__STANDING_OPTIONS__WHICH_ONE_TIME] = PROJECTIONS_ONE_TIME};
	const struct projection_visitor t = {add_status, r};
	const Pb__StandingRequest *m =
	    call_message(r, &pb__standing_request__descriptor, MAX_BYTES);
	const Pb__StandingOptions *o;
	enum err e;

	if (m == NULL || (o = check_options(r, m->options)) == NULL)
		return;
	e = o->which_case == PB__STANDING_OPTIONS__WHICH_NAME
		? projection_report(r, protobuf_text(o->name), &t)
		: projections_each(r, kinds[o->which_case], &t);
	if (e != ERR_OK && o->which_case == PB__STANDING_OPTIONS__WHICH_NAME)
		projection_fail(r, e, protobuf_text(o->name));
	else if (e != ERR_OK)
		fail_with(r, e);
}

static void
restart_subsystem(struct request *r)
{
	if (call_message(r, &pb__nothing__descriptor, MAX_BYTES) == NULL)
		return;
	if (identity_is_operator(r->who))
		reply_done(r, projections_restart(r));
	else
		fail_with(r, ERR_DENIED);
}

#define PROJECTIONS "/event_store.client.projections.Projections/"

const struct grpc_method grpc_projections_methods[] = {
    {PROJECTIONS "Create", CALLERS_ACCOUNTS, create_projection, HANDLER_WAITS,
	true},
    {PROJECTIONS "Update", CALLERS_ACCOUNTS, update_projection, HANDLER_WAITS,
	true},
    {PROJECTIONS "Delete", CALLERS_ACCOUNTS, delete_projection, HANDLER_WAITS,
	true},
    {PROJECTIONS "Disable", CALLERS_ACCOUNTS, disable_projection, HANDLER_WAITS,
	true},
    {PROJECTIONS "Enable", CALLERS_ACCOUNTS, enable_projection, HANDLER_WAITS,
	true},
    {PROJECTIONS "Reset", CALLERS_ACCOUNTS, reset_projection, HANDLER_WAITS,
	true},
    {PROJECTIONS "State", CALLERS_ACCOUNTS, get_state, HANDLER_READS, false},
    {PROJECTIONS "Result", CALLERS_ACCOUNTS, get_result, HANDLER_READS, false},
    {PROJECTIONS "Statistics", CALLERS_ACCOUNTS, get_statistics, HANDLER_READS,
	false},
    {PROJECTIONS "RestartSubsystem", CALLERS_ACCOUNTS, restart_subsystem,
	HANDLER_WAITS, true},
    {.path = NULL},
};
