#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "fcgi/http/caching.h"
#include "fcgi/http/json_out.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/projection_owner.h"
#include "fcgi/service/projection_status.h"
#include "fcgi/service/projector.h"
#include "store/base/conf.h"
#include "store/node/run.h"
#include "store/projections/projected.h"
#include "store/projections/projection.h"
#include "store/streams/source.h"

struct shown {
	struct slice name;
	bool is_own; /* the server's */
	struct projection projection;
};

/* The server's own, with their sources as the reference's queries have them. */
static const struct {
	const char *name, *source;
} own[] = {
    {"$streams", ""},
    {"$stream_by_category", "first\r\n-"},
    {"$by_category", "first\r\n-"},
    {"$by_event_type", ""},
    {"$by_correlation_id", "{\"correlationIdProperty\":\"$correlationId\"}"},
};
#define OWN (sizeof(own) / sizeof(own[0]))

/* Theirs but for the source, as others' stand in the store. */
static const char own_definition[] =
    "{\"mode\":\"Continuous\",\"enabled\":true,"
    "\"config\":{\"emitEnabled\":true,\"checkpointHandledThreshold\":4000,"
    "\"checkpointUnhandledBytesThreshold\":10000000,"
    "\"pendingEventsThreshold\":5000,\"maxWriteBatchLength\":500},"
    "\"definition\":{\"allEvents\":true,\"allStreams\":true,"
    "\"categories\":[],\"events\":[],\"streams\":[],"
    "\"options\":{\"definesFold\":true,\"includeLinks\":true}}}";

static size_t
find_own(struct slice name)
{
	size_t i;

	for (i = 0; i < OWN && !slice_is(name, own[i].name); i++)
		continue;
	return i;
}

bool
projection_is_own(struct slice name)
{
	return find_own(name) < OWN;
}

static void
make_own(struct shown *s, size_t i)
{
	json_t *definition = json_loads(own_definition, 0, NULL);

	json_object_set_new(definition, "query", json_string(own[i].source));
	*s = (struct shown){.name = slice_str(own[i].name),
	    .is_own = true,
	    .projection.definition = definition};
}

void
projection_begin_answer(struct request *r)
{
	caching_never(r);
	r->reply.content_type = "application/json; charset=utf-8";
}

void
projection_refuse(struct request *r, enum err e)
{
	if (e == ERR_NO_STREAM)
		reply_refuse_why(&r->reply, 404, "Not Found",
		    "There is no projection with this name.");
	else
		reply_error(&r->reply, e);
}

/* How far the indexes are, as rill-projector says it of the others. */
static enum err
read_own_progress(struct store *st, json_t **progress)
{
	struct index_reach reach;
	char position[64];
	double percent = 100;
	enum err e = run_read(st, source_reach, &reach);

	*progress = NULL;
	if (e != ERR_OK)
		return e;
	if (reach.position < reach.end)
		percent = 100.0 * (double)reach.position / (double)reach.end;
	snprintf(position, sizeof(position), "C:%" PRIu64 "/P:%" PRIu64,
	    reach.position, reach.position);
	*progress =
	    json_pack("{s:s, s:f}", "position", position, "progress", percent);
	return ERR_OK;
}

/* A fault is forgotten when the projection is enabled again, or changed. */
static struct slice
fault_of(const struct projection *p, const json_t *progress)
{
	const json_t *of = json_object_get(progress, "definition");

	return json_is_integer(of) && json_integer_value(of) == p->number
		   ? projection_text(progress, "fault")
		   : slice("", 0);
}

bool
projection_find_fault(struct request *r, const struct projection *p, bool *has)
{
	json_t *progress;
	enum err e = projection_progress(r->server->store, p, &progress);

	*has = fault_of(p, progress).n > 0;
	json_decref(progress);
	if (e != ERR_OK)
		projection_refuse(r, e);
	return e == ERR_OK;
}

static const char *
status_of(const struct projection *p, const json_t *progress, bool runs)
{
	bool enabled = json_is_true(json_object_get(p->definition, "enabled"));

	if (fault_of(p, progress).n > 0)
		return enabled ? "Faulted (Enabled)" : "Faulted";
	if (json_is_true(json_object_get(progress, "completed")))
		return "Completed/Stopped/Writing results";
	if (!enabled)
		return "Stopped";
	return runs ? "Running" : "Stopped (Enabled)";
}

/* Of the server's own, $ stands as it is, as the reference has it. */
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

	for (i = 0; i < sizeof(urls) / sizeof(urls[0]); i++) {
		json_out_name(o, urls[i][0]);
		buf_add_char(o->buf, '"');
		buf_add_slice(o->buf, base);
		buf_add_str(o->buf, "/projection/");
		add_name(o->buf, name);
		buf_add_str(o->buf, urls[i][1]);
		buf_add_char(o->buf, '"');
	}
}

/*
 * An object with the members that the reference has, in its order, and
 * writesRefused if there are some.
 */
static void
print_standing(void *arg, const struct projection_standing *s)
{
	struct json_out *o = arg;

	json_out_open(o, '{');
	json_out_int_member(o, "coreProcessingTime", 0);
	json_out_int_member(o, "version", s->version);
	json_out_int_member(o, "epoch", -1);
	json_out_string_member(o, "effectiveName", s->name);
	json_out_int_member(o, "writesInProgress", 0);
	json_out_int_member(o, "readsInProgress", 0);
	json_out_int_member(o, "partitionsCached", 0);
	json_out_string_member(o, "status", s->status);
	json_out_string_member(o, "stateReason", s->reason);
	json_out_string_member(o, "name", s->name);
	json_out_string_member(o, "mode", s->mode);
	json_out_string_member(o, "position", s->position);
	json_out_name(o, "progress");
	buf_printf(o->buf, "%.1f", s->progress);
	json_out_string_member(o, "lastCheckpoint", s->position);
	json_out_int_member(o, "eventsProcessedAfterRestart", s->handled);
	print_urls(o, s->base, s->name);
	json_out_string_member(o, "checkpointStatus", slice("", 0));
	json_out_int_member(o, "bufferedEvents", 0);
	json_out_int_member(o, "writePendingEventsBeforeCheckpoint", 0);
	json_out_int_member(o, "writePendingEventsAfterCheckpoint", 0);
	if (s->refused > 0)
		json_out_int_member(o, "writesRefused", s->refused);
	json_out_close(o, '}');
}

static enum err
tell_standing(struct request *r, const struct shown *s,
    const struct projection_telling *t)
{
	const struct projection *p = &s->projection;
	bool runs = s->is_own || projector_is_there(r->server->conf->data);
	struct projection_standing now = {.name = s->name,
	    .base = buf_slice(&r->base),
	    .version = s->is_own,
	    .mode = projection_text(p->definition, "mode"),
	    .progress = -1};
	const json_t *reached;
	json_t *progress;
	enum err e = s->is_own
			 ? read_own_progress(r->server->store, &progress)
			 : projection_progress(r->server->store, p, &progress);

	if (e != ERR_OK)
		return e;
	now.status = slice_str(status_of(p, progress, runs));
	now.reason = slice_is(now.status, "Stopped (Enabled)")
			 ? slice_str(PROJECTOR_MISSING)
			 : fault_of(p, progress);
	now.position = projection_text(progress, "position");
	if ((reached = json_object_get(progress, "progress")) != NULL)
		now.progress = json_number_value(reached);
	now.handled = json_integer_value(json_object_get(progress, "handled"));
	now.refused = json_integer_value(json_object_get(progress, "refused"));
	t->tell(t->arg, &now);
	json_decref(progress);
	return ERR_OK;
}

static enum err
print_status(struct request *r, const struct shown *s, struct json_out *o)
{
	return tell_standing(
	    r, s, &(struct projection_telling){print_standing, o});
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

struct adding {
	const struct projection_telling *telling;
	struct request *request;
	const char *mode;
	enum err outcome;
};

/* A projection_each_f. */
static void
add_other(void *arg, struct slice name, const struct projection *p)
{
	struct adding *a = arg;
	const struct shown s = {.name = name, .projection = *p};

	if (a->outcome != ERR_OK ||
	    !slice_is(projection_text(p->definition, "mode"), a->mode) ||
	    !projection_may_see(a->request, p->definition))
		return;
	a->outcome = tell_standing(a->request, &s, a->telling);
}

static enum err
add_own(struct request *r, const struct projection_telling *t)
{
	struct shown s;
	enum err e = ERR_OK;
	size_t i;

	for (i = 0; i < OWN && e == ERR_OK; i++) {
		make_own(&s, i);
		e = tell_standing(r, &s, t);
		projection_fini(&s.projection);
	}
	return e;
}

enum err
projections_each(struct request *r, enum projections_kind which,
    const struct projection_telling *t)
{
	static const struct {
		bool has_own;
		const char *modes[3]; /* of those that people write */
	} lists[] = {
	    [PROJECTIONS_ANY] = {true, {"Continuous", "OneTime", "Transient"}},
	    [PROJECTIONS_LASTING] = {true, {"Continuous", "OneTime"}},
	    [PROJECTIONS_CONTINUOUS] = {true, {"Continuous"}},
	    [PROJECTIONS_ONE_TIME] = {false, {"OneTime"}},
	    [PROJECTIONS_TRANSIENT] = {false, {"Transient"}},
	};
	struct adding a = {.telling = t, .request = r};
	enum err e = lists[which].has_own ? add_own(r, t) : ERR_OK;
	size_t mode;

	for (mode = 0; mode < 3 && e == ERR_OK; mode++) {
		if ((a.mode = lists[which].modes[mode]) == NULL)
			break;
		e = projection_list(r->server->store, add_other, &a);
		if (e == ERR_OK)
			e = a.outcome;
	}
	return e;
}

static void
print_item(void *arg, const struct projection_standing *s)
{
	json_out_item(arg);
	print_standing(arg, s);
}

void
projections_list(struct request *r)
{
	static const char *const words[] = {[PROJECTIONS_ANY] = "any",
	    [PROJECTIONS_LASTING] = "all-non-transient",
	    [PROJECTIONS_CONTINUOUS] = "continuous",
	    [PROJECTIONS_ONE_TIME] = "onetime",
	    [PROJECTIONS_TRANSIENT] = "transient"};
	enum projections_kind which = PROJECTIONS_ANY;
	struct json_out o = {.buf = &r->reply.body};
	enum err e;

	while (!slice_is(r->uri.segments[1], words[which]))
		which++;
	projection_begin_answer(r);
	open_list(&o, "projections");
	e = projections_each(
	    r, which, &(struct projection_telling){print_item, &o});
	close_list(&o);
	if (e != ERR_OK)
		reply_error(&r->reply, e);
}

static enum err
print_statistics(struct request *r, const struct shown *s, struct json_out *o)
{
	enum err e;

	open_list(o, "projections");
	json_out_item(o);
	e = print_status(r, s, o);
	close_list(o);
	return e;
}

/* Say how far it was; the state is at least as new. */
static enum err
add_position(struct request *r, const struct projection *p)
{
	json_t *progress;
	enum err e = projection_progress(r->server->store, p, &progress);
	char *at = json_dumps(json_object_get(progress, "at"),
	    JSON_COMPACT | JSON_ENSURE_ASCII | JSON_PRESERVE_ORDER);

	if (at != NULL)
		reply_header(&r->reply, "ES-Position", "%s", at);
	free(at);
	json_decref(progress);
	return e;
}

/* The state or the result, whichever the path names.  An index has none. */
static enum err
print_computed(struct request *r, const struct shown *s, struct json_out *o)
{
	struct projected_query q = {
	    .run = projection_text(s->projection.definition, "run"),
	    .wants_result = slice_is(r->uri.segments[2], "result")};
	enum err e = s->is_own ? ERR_OK : add_position(r, &s->projection);

	if (s->is_own || e != ERR_OK)
		return e;
	q.partition = request_query(r, "partition");
	return projected_state(r->server->store, &q, o->buf);
}

static void
add_partition(void *arg, struct slice name)
{
	struct json_out *o = arg;

	json_out_item(o);
	json_out_string(o, name);
}

static enum err
print_partitions(struct request *r, const struct shown *s, struct json_out *o)
{
	struct projection_names names = {.definition = s->projection.definition,
	    .each = add_partition,
	    .arg = o};
	enum err e;

	if (s->is_own) {
		buf_add_str(o->buf, "{\"partitions\":[]}");
		return ERR_OK;
	}
	names.prefix = request_query(r, "prefix");
	open_list(o, "partitions");
	e = projection_partitions(r->server->store, &names);
	close_list(o);
	return e;
}

/* Add a member; the value stays the caller's. */
static void
print_member(struct json_out *o, const char *name, const json_t *value)
{
	char *text = json_dumps(
	    value, JSON_COMPACT | JSON_ENCODE_ANY | JSON_PRESERVE_ORDER);

	json_out_name(o, name);
	if (text != NULL)
		buf_add_str(o->buf, text);
	else
		buf_fail(o->buf);
	free(text);
}

static void
print_result_stream(struct json_out *o, const struct shown *s)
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

static enum err
print_query(struct request *r, const struct shown *s, struct json_out *o)
{
	const json_t *definition = s->projection.definition,
		     *config = json_object_get(definition, "config");
	struct slice source = projection_text(definition, "query");

	if (!slice_is(request_query(r, "config"), "yes")) {
		/* lighttpd makes text/javascript of it in small letters. */
		r->reply.content_type = "application/JavaScript; charset=utf-8";
		buf_add_slice(o->buf, source);
		return ERR_OK;
	}
	json_out_open(o, '{');
	json_out_string_member(o, "name", s->name);
	json_out_string_member(o, "query", source);
	if (json_is_true(json_object_get(config, "emitEnabled")))
		json_out_bool_member(o, "emitEnabled", true);
	print_member(
	    o, "definition", json_object_get(definition, "definition"));
	print_result_stream(o, s);
	json_out_close(o, '}');
	return ERR_OK;
}

/* As in the reference, what is 0 or false is left out. */
static enum err
print_config(struct request *r, const struct shown *s, struct json_out *o)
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
    struct request *, const struct shown *, struct json_out *);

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

static enum err
find_shown(struct request *r, struct slice name, struct shown *s)
{
	struct projection *p = &s->projection;
	enum err e = ERR_OK;

	*s = (struct shown){.name = name};
	if (projection_is_own(name))
		make_own(s, find_own(name));
	else
		e = projection_read(r->server->store, name, p);
	/* Those who may not see one are not told that it is there. */
	return e == ERR_OK && !projection_may_see(r, p->definition)
		   ? ERR_NO_STREAM
		   : e;
}

enum err
projection_tell(
    struct request *r, struct slice name, const struct projection_telling *t)
{
	struct shown s;
	enum err e = find_shown(r, name, &s);

	if (e == ERR_OK)
		e = tell_standing(r, &s, t);
	projection_fini(&s.projection);
	return e;
}

enum err
projection_computed(struct request *r, struct slice name,
    struct projected_query *q, struct buf *json)
{
	struct shown s;
	enum err e = find_shown(r, name, &s);

	q->run = projection_text(s.projection.definition, "run");
	if (e == ERR_OK && !s.is_own)
		e = projected_state(r->server->store, q, json);
	projection_fini(&s.projection);
	return e;
}

void
projection_show(struct request *r)
{
	struct json_out o = {.buf = &r->reply.body};
	struct shown s;
	enum err e;

	projection_begin_answer(r);
	e = find_shown(r, r->args[0], &s);
	if (e == ERR_OK)
		e = find_part(r)(r, &s, &o);
	projection_fini(&s.projection);
	if (e != ERR_OK)
		projection_refuse(r, e);
}
