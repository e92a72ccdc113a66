/*
 * projections - /projections and /projection/<name>: the built-in ones, and
 * those that users write.
 */
#include "config.h"

#include <jansson.h>
#include <stdlib.h>

#include "fcgi/http/caching.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/media.h"
#include "fcgi/http/response.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/server/uri.h"
#include "fcgi/service/projections/engine_version.h"
#include "fcgi/service/projections/owner.h"
#include "fcgi/service/projections/projections.h"
#include "fcgi/service/projections/rights.h"
#include "fcgi/service/projections/status.h"
#include "lib/array_size.h"
#include "lib/identity.h"
#include "lib/spelling.h"
#include "store/projections/migrated.h"
#include "store/projections/progress.h"

#define MAX_CONFIG 65536

/* Where the status of projections is printed to. */
struct printer {
	struct json_out *out;
	struct slice base; /* what links begin with */
};

static void
begin_reply(struct request *r)
{
	caching_never(r);
	r->http->content_type = "application/json; charset=utf-8";
}

/* In a built-in one's name, $ is not escaped, as in the reference. */
static void
add_name(struct buf *url, struct slice name)
{
	if (slice_starts(name, "$")) {
		buf_add_char(url, '$');
		name = slice_from(name, 1);
	}
	uri_escape(url, name);
}

static void
print_urls(struct json_out *o, struct slice base, struct slice name)
{
	static const char *const urls[][2] = {{"statusUrl", ""},
	    {"stateUrl", "/state"}, {"resultUrl", "/result"},
	    {"queryUrl", "/query%3Fconfig=yes"},
	    {"enableCommandUrl", "/command/enable"},
	    {"disableCommandUrl", "/command/disable"}};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(urls); i++) {
		json_out_name(o, urls[i][0]);
		buf_add_char(o->buf, '"');
		buf_add_slice(o->buf, base);
		buf_add_str(o->buf, "/projection/");
		add_name(o->buf, name);
		buf_add_str(o->buf, urls[i][1]);
		buf_add_char(o->buf, '"');
	}
}

static void print_member(struct json_out *, const char *name, const json_t *);

static void
print_result_stream_url(
    struct json_out *o, struct slice base, struct slice stream)
{
	if (!o->has_nulls || stream.n == 0) {
		json_out_absent_member(o, "resultStreamUrl");
		return;
	}
	json_out_name(o, "resultStreamUrl");
	buf_add_char(o->buf, '"');
	uri_add_stream(o->buf, base, stream);
	buf_add_char(o->buf, '"');
}

/*
 * An object with the members that the reference has, in its order, and
 * writesRefused, rights and unreadable if there are some.
 */
static void
print_status_object(void *arg, const struct projection_status *s)
{
	const struct printer *p = arg;
	struct json_out *o = p->out;

	json_out_open(o, '{');
	json_out_int_member(o, "coreProcessingTime", s->busy_ms);
	json_out_int_member(o, "version", s->version);
	json_out_int_member(o, "epoch", s->epoch);
	json_out_string_member(o, "effectiveName", s->name);
	json_out_int_member(o, "writesInProgress", 0);
	json_out_int_member(o, "readsInProgress", 0);
	json_out_int_member(o, "partitionsCached", s->cached);
	json_out_string_member(o, "status", s->status);
	json_out_string_member(o, "stateReason", s->reason);
	json_out_string_member(o, "name", s->name);
	json_out_string_member(o, "mode", s->mode);
	json_out_string_member(o, "position", s->position);
	json_out_name(o, "progress");
	buf_printf(o->buf, "%.1f", s->progress);
	json_out_string_member(o, "lastCheckpoint", s->position);
	json_out_int_member(o, "eventsProcessedAfterRestart", s->handled);
	print_urls(o, p->base, s->name);
	print_result_stream_url(o, p->base, s->result_stream);
	json_out_string_member(o, "checkpointStatus", slice("", 0));
	json_out_int_member(o, "bufferedEvents", s->buffered);
	json_out_int_member(o, "writePendingEventsBeforeCheckpoint", 0);
	json_out_int_member(o, "writePendingEventsAfterCheckpoint", 0);
	if (s->refused > 0)
		json_out_int_member(o, "writesRefused", s->refused);
	if (s->rights != NULL)
		print_member(o, "rights", s->rights);
	if (s->unreadable > 0)
		json_out_int_member(o, "unreadable", s->unreadable);
	json_out_close(o, '}');
}

static enum err
print_status(
    struct request *r, const struct projection_view *s, struct json_out *o)
{
	return projection_status(r, s,
	    &(struct projection_visitor){print_status_object,
		&(struct printer){o, buf_slice(&r->base)}});
}

/* An object with nothing but an array. */
static void
open_list(struct json_out *o, const char *name)
{
	json_out_open(o, '{');
	json_out_name(o, name);
	json_out_open(o, '[');
}

static void
close_list(struct json_out *o)
{
	json_out_close(o, ']');
	json_out_close(o, '}');
}

static void
print_item(void *arg, const struct projection_status *s)
{
	json_out_item(((struct printer *)arg)->out);
	print_status_object(arg, s);
}

static void
projections_list(struct request *r)
{
	static const char *const words[] = {[PROJECTIONS_ANY] = "any",
	    [PROJECTIONS_LASTING] = "all-non-transient",
	    [PROJECTIONS_CONTINUOUS] = "continuous",
	    [PROJECTIONS_ONE_TIME] = "onetime",
	    [PROJECTIONS_TRANSIENT] = "transient"};
	enum projections_kind which = PROJECTIONS_ANY;
	struct json_out o = http_json_body(r);
	enum err e;

	while (!slice_is(r->uri.segments[1], words[which]))
		which++;
	begin_reply(r);
	open_list(&o, "projections");
	e = projections_each(r, which,
	    &(struct projection_visitor){
		print_item, &(struct printer){&o, buf_slice(&r->base)}});
	close_list(&o);
	if (e != ERR_OK)
		fail_with(r, e);
}

static enum err
print_statistics(
    struct request *r, const struct projection_view *s, struct json_out *o)
{
	enum err e;

	open_list(o, "projections");
	json_out_item(o);
	e = print_status(r, s, o);
	close_list(o);
	return e;
}

/* Report its position; the state is at least as new. */
static enum err
add_position(struct request *r, const struct projection *p)
{
	json_t *progress;
	enum err e = projection_progress(r->server->store, p, &progress);
	char *at;

	projection_rights_conceal(r, p->definition, progress);
	at = json_dumps(json_object_get(progress, "at"),
	    JSON_COMPACT | JSON_ENSURE_ASCII | JSON_PRESERVE_ORDER);
	if (at != NULL)
		reply_header(&r->reply, "ES-Position", "%s", at);
	free(at);
	json_decref(progress);
	return e;
}

/* The state or the result, whichever the path names.  An index has none. */
static enum err
print_computed(
    struct request *r, const struct projection_view *s, struct json_out *o)
{
	struct progress_query q = {
	    .run = projection_text(s->projection.definition, "run"),
	    .source = migrated_source(s->projection.definition),
	    .wants_result = slice_is(r->uri.segments[2], "result")};
	enum err e;

	if (s->is_builtin)
		return ERR_OK;
	if ((e = add_position(r, &s->projection)) != ERR_OK)
		return e;
	q.partition = request_query(r, "partition");
	e = progress_read_state(r->server->store, &q, o->buf);
	return e == ERR_OK
		   ? projection_check_reader(r, s->projection.definition)
		   : e;
}

static void
add_partition(void *arg, struct slice name)
{
	struct json_out *o = arg;

	json_out_item(o);
	json_out_string(o, name);
}

static enum err
print_partitions(
    struct request *r, const struct projection_view *s, struct json_out *o)
{
	struct projection_names names = {.definition = s->projection.definition,
	    .each = add_partition,
	    .arg = o};
	enum err e;

	if (s->is_builtin) {
		buf_add_str(o->buf, "{\"partitions\":[]}");
		return ERR_OK;
	}
	names.prefix = request_query(r, "prefix");
	open_list(o, "partitions");
	e = projection_partitions(r->server->store, &names);
	close_list(o);
	return e == ERR_OK ? projection_check_reader(r, names.definition) : e;
}

/* Add a member; the value stays the caller's. */
static void
print_member(struct json_out *o, const char *name, const json_t *value)
{
	char *text = json_dumps(value != NULL ? value : json_null(),
	    JSON_COMPACT | JSON_ENCODE_ANY | JSON_PRESERVE_ORDER);

	json_out_name(o, name);
	if (text != NULL)
		buf_add_str(o->buf, text);
	else
		buf_fail(o->buf);
	free(text);
}

static void
print_result_stream(struct json_out *o, const struct projection_view *s)
{
	const json_t *definition =
	    json_object_get(s->projection.definition, "definition");
	struct slice chosen = projection_text(
	    json_object_get(definition, "options"), "resultStreamName");
	struct buf name = {0};

	json_out_open_member(o, "outputConfig", '{');
	buf_add_str(&name, "$projections-");
	buf_add_slice(&name, s->name);
	buf_add_str(&name, "-result");
	json_out_string_member(
	    o, "resultStreamName", chosen.n > 0 ? chosen : buf_slice(&name));
	json_out_close(o, '}');
	buf_fini_part(&name, o->buf);
}

static void
print_kurrentdb_definition(struct json_out *o, const json_t *definition)
{
	const struct slice mode = projection_text(definition, "mode");
	json_t *sources = projection_copy_sources(definition);

	json_out_bool_member(o, "trackEmittedStreams",
	    projection_flag(
		json_object_get(definition, "config"), "trackEmittedStreams"));
	json_out_bool_member(
	    o, "checkpointsEnabled", !slice_is(mode, "Transient"));
	json_out_string_member(o, "type", mode);
	print_member(o, "definition", sources);
	json_decref(sources);
}

static enum err
print_query(
    struct request *r, const struct projection_view *s, struct json_out *o)
{
	const json_t *definition = s->projection.definition,
		     *config = json_object_get(definition, "config");
	struct slice source = projection_text(definition, "query"),
		     dialect = projection_text(definition, "dialect");

	if (!slice_is(request_query(r, "config"), "yes")) {
		/* lighttpd makes text/javascript of it in small letters. */
		r->http->content_type = "application/JavaScript; charset=utf-8";
		buf_add_slice(o->buf, source);
		return ERR_OK;
	}
	json_out_open(o, '{');
	json_out_string_member(o, "name", s->name);
	json_out_string_member(o, "query", source);
	if (json_is_true(json_object_get(config, "emitEnabled")))
		json_out_bool_member(o, "emitEnabled", true);
	if (dialect.n == 0)
		dialect = slice_str(PROJECTION_EVENTSTORE4);
	if (!s->is_builtin)
		json_out_string_member(o, "dialect", dialect);
	if (projection_engine_version(definition) == PROJECTION_ENGINE_2)
		json_out_int_member(o, "engineVersion", PROJECTION_ENGINE_2);
	if (o->has_nulls)
		print_kurrentdb_definition(o, definition);
	else
		print_member(
		    o, "definition", json_object_get(definition, "definition"));
	print_result_stream(o, s);
	json_out_close(o, '}');
	return ERR_OK;
}

/* As in the reference, what is 0 or false is left out. */
static enum err
print_config(
    struct request *r, const struct projection_view *s, struct json_out *o)
{
	json_t *config = json_object_get(s->projection.definition, "config"),
	       *value;
	const char *name;

	(void)r;
	json_out_open(o, '{');
	json_object_foreach(config, name, value) {
		if (json_is_true(value) || json_integer_value(value) != 0)
			print_member(o, name, value);
	}
	json_out_close(o, '}');
	return ERR_OK;
}

typedef enum err print_part_f(
    struct request *, const struct projection_view *, struct json_out *);

static print_part_f *
find_part(const struct request *r)
{
	static const struct {
		const char *word;
		print_part_f *print;
	} parts[] = {{"statistics", print_statistics},
	    {"state", print_computed}, {"result", print_computed},
	    {"partitions", print_partitions}, {"query", print_query},
	    {"config", print_config}};
	size_t i = 0;

	if (r->uri.nsegments == 2)
		return print_status;
	while (!slice_is(r->uri.segments[2], parts[i].word))
		i++;
	return parts[i].print;
}

static void
projection_show(struct request *r)
{
	struct json_out o = http_json_body(r);
	struct projection_view s;
	enum err e;

	begin_reply(r);
	e = projection_find(r, r->args[0], &s);
	if (e == ERR_OK && find_part(r) != print_status &&
	    find_part(r) != print_statistics)
		projection_touch(r, &s);
	if (e == ERR_OK)
		e = find_part(r)(r, &s, &o);
	projection_fini(&s.projection);
	if (e != ERR_OK)
		projection_fail(r, e, r->args[0]);
}

static bool
query_is_true(struct request *r, const char *parameter)
{
	struct slice v = request_query(r, parameter);

	return header_is(v, "yes") || header_is(v, "true") || slice_is(v, "1");
}

static bool
read_dialect(struct request *r, const char **dialect)
{
	static const char *const known[] = {
	    PROJECTION_KURRENTDB, PROJECTION_EVENTSTORE4, PROJECTION_AUTO};
	struct slice requested = request_query(r, "dialect");
	size_t i;

	for (i = 0; i < ARRAY_SIZE(known); i++)
		if (header_is(requested, known[i]))
			*dialect = known[i];
	return requested.n == 0 || *dialect != NULL ||
	       fail_because(r, ERR_INVALID,
		   "dialect must be kurrentdb, eventstore4 or auto.");
}

/* Read the body, a source, and its dialect.  False: the request has failed. */
static bool
read_source(struct request *r, struct projection_source *s)
{
	*s = (struct projection_source){.dialect = NULL};
	if (header_trim(request_header(r, HEADER_CONTENT_TYPE)).n == 0)
		return fail_because(r, ERR_UNSUPPORTED,
		    "Send the source with Content-Type: "
		    "application/javascript.");
	if (!read_dialect(r, &s->dialect) ||
	    !http_read_body(r, PROJECTION_MAX_SOURCE))
		return false;
	/* jansson refuses NULL, which a buf has until it is first used. */
	s->text = r->body.n > 0 ? buf_slice(&r->body) : slice("", 0);
	return true;
}

static bool
check_signed_in(struct request *r)
{
	return identity_is_signed_in(r->who) ||
	       fail_titled(r, ERR_DENIED, "Not authorized",
		   "You must sign in to try a projection; any account will "
		   "do.");
}

/* Forward rill-projector's response to a request, which is released. */
static void
reply_outcome(struct request *r, json_t *request)
{
	json_t *outcome = projections_ask(r, request, "outcome");

	if (outcome == NULL)
		return;
	begin_reply(r);
	buf_add(&r->reply.body, json_string_value(outcome),
	    json_string_length(outcome));
	json_decref(outcome);
}

static void
try_source(struct request *r)
{
	struct projection_source s;

	if (!check_signed_in(r) || !read_source(r, &s))
		return;
	reply_outcome(r,
	    json_pack("{s:s%, s:s, s:b, s:o}", "try", s.text.p, s.text.n,
		"dialect", s.dialect != NULL ? s.dialect : PROJECTION_AUTO,
		"emits", query_is_true(r, "emit"), "as", projection_caller(r)));
}

static void
read_events(struct request *r)
{
	if (check_signed_in(r) && http_read_body(r, MAX_CONFIG))
		reply_outcome(r, json_pack("{s:s%, s:o}", "read",
				     r->body.n > 0 ? r->body.p : "", r->body.n,
				     "as", projection_caller(r)));
}

static void
restart_projections(struct request *r)
{
	if (!identity_is_operator(r->who)) {
		fail_titled(r, ERR_DENIED, "Not authorized",
		    "Only members of $admins and $ops can do this.");
	} else if (projections_restart(r)) {
		begin_reply(r);
		buf_add_str(&r->reply.body, "\"Restarting\"");
	}
}

static void
reply_name(struct request *r, struct slice name)
{
	struct json_out o = {.buf = &r->reply.body};

	begin_reply(r);
	json_out_open(&o, '{');
	json_out_string_member(&o, "name", name);
	json_out_close(&o, '}');
}

static bool
check_query(struct request *r, enum projection_mode mode)
{
	struct slice type = request_query(r, "type");

	if (type.n > 0 && !header_is(type, "js"))
		return fail_because(r, ERR_INVALID,
		    "type must be JS: projections are written in JavaScript.");
	return mode != PROJECTION_TRANSIENT || !query_is_true(r, "emit") ||
	       fail_because(r, ERR_INVALID,
		   "A transient projection cannot emit events: create a "
		   "onetime projection instead.");
}

static bool
query_is_false(struct request *r, const char *parameter)
{
	struct slice v = request_query(r, parameter);

	return header_is(v, "no") || header_is(v, "false");
}

/* As by gRPC, 0 asks for the default.  -1: it is no version. */
static int
query_engine_version(struct request *r)
{
	struct slice v = request_query(r, "engineversion");

	if (v.n == 0 || slice_is(v, "0") || slice_is(v, "1"))
		return PROJECTION_ENGINE_1;
	return slice_is(v, "2") ? PROJECTION_ENGINE_2 : -1;
}

static void
reply_created(struct request *r, struct slice name)
{
	struct buf *h = &r->reply.headers;

	http_set_status(r, 201, "Created");
	reply_name(r, name);
	buf_add_str(h, "Location: ");
	buf_add_slice(h, buf_slice(&r->base));
	buf_add_str(h, "/projection/");
	uri_escape(h, name);
	buf_add_str(h, "\r\n");
}

/* The path gives its mode, the query its options, and the body its source. */
static void
create_projection(struct request *r)
{
	struct slice kind = r->uri.segments[1];
	struct projection_spec w = {
	    .mode = slice_is(kind, "transient")    ? PROJECTION_TRANSIENT
		    : slice_is(kind, "continuous") ? PROJECTION_CONTINUOUS
						   : PROJECTION_ONE_TIME,
	    .engine_version = query_engine_version(r),
	    .is_enabled = !query_is_false(r, "enabled"),
	    .emits = query_is_true(r, "emit"),
	    .tracks_emitted = query_is_true(r, "trackemittedstreams")};
	char text[GUID_TEXT_LEN + 1];

	if (!projections_may_create(r, w.mode) || !check_query(r, w.mode) ||
	    !engine_version_check(r, &w))
		return;
	w.name = projections_name(r, w.mode, request_query(r, "name"), text);
	if (w.name.n > 0 && read_source(r, &w.source) &&
	    projections_create(r, &w))
		reply_created(r, w.name);
}

static void
change_query(struct request *r)
{
	struct slice name = r->args[0];
	bool emits = query_is_true(r, "emit");
	struct projection_source s;

	if (projections_may_change(r, name) && read_source(r, &s) &&
	    projections_set_source(
		r, name, &s, request_query(r, "emit").n > 0 ? &emits : NULL))
		reply_name(r, name);
}

/* Fail if the name of a setting is misspelt, and suggest the right one. */
static bool
check_names(struct request *r)
{
	static const struct spelling_name names[] = {
	    SPELLING_NAME("emitEnabled"),
	    SPELLING_NAME("trackEmittedStreams"),
	    SPELLING_NAME("checkpointAfterMs"),
	    SPELLING_NAME("checkpointHandledThreshold"),
	    SPELLING_NAME("checkpointUnhandledBytesThreshold"),
	    SPELLING_NAME("pendingEventsThreshold"),
	    SPELLING_NAME("maxWriteBatchLength"),
	    SPELLING_NAME("maxAllowedWritesInFlight"),
	    SPELLING_NAME(PROJECTION_RIGHTS),
	    SPELLING_NAME(PROJECTION_ACCEPT_LOSS),
	};
	struct json_value document, v;
	struct json_iter it;
	struct slice name;
	struct buf why = {0};
	const char *meant = NULL;

	if (!json_parse(&document, buf_slice(&r->body), NULL))
		return true;
	json_iter_init(&it, document);
	while (meant == NULL && json_iter_member(&it, &name, &v))
		meant = spelling_find(name, names, ARRAY_SIZE(names));
	if (meant == NULL)
		return true;
	buf_add_char(&why, '"');
	buf_add_slice(&why, name);
	buf_printf(&why, "\": %s.", meant);
	buf_add_char(&why, '\0');
	fail_because(r, ERR_INVALID, buf_failed(&why) ? NULL : why.p);
	buf_fini(&why);
	return false;
}

static bool
is_setting(const char *name, const json_t *value)
{
	if (json_is_string(value))
		return slice_is(slice_str(name), PROJECTION_RIGHTS);
	if (json_is_null(value))
		return slice_is(slice_str(name), "projectionExecutionTimeout");
	return json_is_boolean(value) ||
	       (json_is_integer(value) && json_integer_value(value) >= 0);
}

/*
 * Read the body, settings that are to be changed; the caller drops them.  NULL:
 * the reply says what is wrong with them.
 */
static json_t *
read_config(struct request *r)
{
	json_t *config, *value;
	const char *name;
	bool fits;

	if (!http_read_body(r, MAX_CONFIG))
		return NULL;
	config = json_loadb(r->body.p, r->body.n, JSON_REJECT_DUPLICATES, NULL);
	fits = json_is_object(config);
	json_object_foreach(config, name, value)
		fits = fits && is_setting(name, value);
	if (fits && check_names(r))
		return config;
	if (!fits)
		fail_because(r, ERR_INVALID,
		    "The body must be an object whose settings are numbers, "
		    "true or false, such as {\"emitEnabled\": true}. Only "
		    "\"rights\" is a text.");
	json_decref(config);
	return NULL;
}

static void
change_config(struct request *r)
{
	json_t *config;

	if (!projections_may_configure(r, r->args[0]) ||
	    (config = read_config(r)) == NULL)
		return;
	if (projections_configure(r, r->args[0], config))
		reply_name(r, r->args[0]);
	json_decref(config);
}

static void
run_command(struct request *r)
{
	static const char *const words[PROJECTION_COMMANDS] = {
	    "enable", "disable", "abort", "reset"};
	enum projection_command c = PROJECTION_ENABLE;

	while (c < PROJECTION_COMMANDS && !slice_is(r->args[1], words[c]))
		c++;
	if (projections_command(r, r->args[0], c))
		reply_name(r, r->args[0]);
}

static void
delete_projection(struct request *r)
{
	if (projections_delete(
		r, r->args[0], query_is_true(r, "deleteEmittedStreams")))
		reply_name(r, r->args[0]);
}

const struct resource http_projections_routes[] = {
    {"/projections/any", CALLERS_ACCOUNTS, "GET, OPTIONS",
	{GET(&media_json, projections_list)}},
    {"/projections/all-non-transient", CALLERS_ACCOUNTS, "GET, OPTIONS",
	{GET(&media_json, projections_list)}},
    {"/projections/continuous", CALLERS_ACCOUNTS, "GET, POST, OPTIONS",
	{POST(NULL, &media_json, create_projection),
	    GET(&media_json, projections_list)}},
    {"/projections/onetime", CALLERS_ACCOUNTS, "GET, POST, OPTIONS",
	{POST(NULL, &media_json, create_projection),
	    GET(&media_json, projections_list)}},
    {"/projections/transient", CALLERS_ACCOUNTS, "GET, POST, OPTIONS",
	{POST(NULL, &media_json, create_projection),
	    GET(&media_json, projections_list)}},
    {"/projections/dry-run", CALLERS_ACCOUNTS, "POST, OPTIONS",
	{POST(NULL, &media_json, try_source)}},
    {"/projections/read-events", CALLERS_ACCOUNTS, "POST, OPTIONS",
	{POST(NULL, &media_json, read_events)}},
    {"/projections/restart", CALLERS_ACCOUNTS, "POST, OPTIONS",
	{POST(NULL, &media_json, restart_projections)}},
    {"/projection/*", CALLERS_ACCOUNTS, "GET, DELETE, OPTIONS",
	{GET(&media_json, projection_show),
	    DELETE(&media_json, delete_projection)}},
    {"/projection/*/statistics", CALLERS_ACCOUNTS, "GET, OPTIONS",
	{GET(&media_json, projection_show)}},
    {"/projection/*/state", CALLERS_ACCOUNTS, "GET, OPTIONS",
	{GET(&media_json, projection_show)}},
    {"/projection/*/result", CALLERS_ACCOUNTS, "GET, OPTIONS",
	{GET(&media_json, projection_show)}},
    {"/projection/*/partitions", CALLERS_ACCOUNTS, "GET, OPTIONS",
	{GET(&media_json, projection_show)}},
    {"/projection/*/query", CALLERS_ACCOUNTS, "GET, PUT, OPTIONS",
	{GET(NULL, projection_show), PUT(NULL, &media_json, change_query)}},
    {"/projection/*/config", CALLERS_ACCOUNTS, "GET, PUT, OPTIONS",
	{GET(&media_json, projection_show),
	    PUT(NULL, &media_json, change_config)}},
    {"/projection/*/command/*", CALLERS_ACCOUNTS, "POST, OPTIONS",
	{POST(NULL, &media_json, run_command)}},
    {.path = NULL},
};
