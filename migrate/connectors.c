#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/json/object.h"
#include "lib/json/string.h"
#include "lib/node_client/http.h"
#include "lib/terminal/text.h"
#include "migrate/connectors.h"
#include "migrate/context.h"
#include "migrate/numbering/positions.h"
#include "migrate/numbering/reader_positions.h"
#include "store/accounts/own_event.h"
#include "store/connectors/connector.h"
#include "store/connectors/findings.h"
#include "store/connectors/secrets.h"
#include "store/connectors/settings.h"
#include "store/process/transaction.h"
#include "store/read/stream.h"

#define EVENT "$conn-mngt-connector-" /* and what happened */

/* What KurrentDB encrypts, with a key that stays there. */
static const char *const encrypted[] = {"authentication:basic:password",
    "authentication:bearer:token", "authentication:password",
    "connectionString"};

/* A connector, as its events on the source have left it. */
struct source_connector {
	char *stream;
	json_t *settings; /* NULL: it is deleted, or cannot work here */
	json_t *name;
	bool runs;
	bool starts;           /* here: the source no longer runs it */
	int64_t position;      /* there; -1: it has never been started */
	bool is_position_here; /* it needs no translation */
	uint64_t moved_at; /* where the event is that last set the position */
};

static void
drop_encrypted(json_t *settings)
{
	const char *key;
	json_t *value;
	bool is_secret;
	size_t i;

	json_object_foreach(settings, key, value) {
		is_secret = object_has_text(settings, key, SECRET_MASK);
		for (i = 0; i < ARRAY_SIZE(encrypted); i++)
			is_secret =
			    is_secret || strcasecmp(key, encrypted[i]) == 0;
		if (is_secret && !setting_is(settings, key, ""))
			json_object_set_new(settings, key, json_object());
	}
}

json_t *
migrate_connector_convert(json_t *given, char *why)
{
	json_t *settings;

	*why = '\0';
	settings =
	    given != NULL ? connector_settings_flatten(given, why) : NULL;
	drop_encrypted(settings);
	/* KurrentDB's defaults: one request at a time, and SQL Server. */
	if (connector_type_of(settings) == CONNECTOR_HTTP &&
	    setting_find(settings, "concurrency") == NULL)
		json_object_set_new(settings, "concurrency", json_string("1"));
	if (connector_type_of(settings) == CONNECTOR_SQL &&
	    setting_find(settings, "type") == NULL)
		json_object_set_new(settings, "type", json_string("SqlServer"));
	if (settings == NULL || connector_settings_check(settings, why))
		return settings;
	json_decref(settings);
	return NULL;
}

json_t *
migrate_connector_settings(struct slice data, char *why)
{
	json_t *event = json_loadb(data.p, data.n, 0, NULL);
	json_t *settings =
	    migrate_connector_convert(setting_find(event, "settings"), why);

	json_decref(event);
	return settings;
}

/* Protobuf's JSON has large numbers as strings.  -1: there is none. */
static int64_t
log_position_in(json_t *object)
{
	const json_t *v = setting_find(object, "logPosition");
	int64_t n;

	if (json_is_integer(v))
		return json_integer_value(v);
	return json_int(slice_str(setting_text(object, "logPosition")), &n)
		   ? n
		   : -1;
}

static void
apply_start(struct source_connector *s, const struct event *ev, json_t *data)
{
	const int64_t given = log_position_in(setting_find(data, "startFrom"));

	s->runs = true;
	if (given < 0 && s->position >= 0)
		return;
	s->is_position_here = given <= 0;
	if (given >= 0) {
		s->position = given;
		s->moved_at = ev->position;
	} else {
		s->position = setting_is(s->settings,
				  "subscription:initialPosition", "earliest")
				  ? 0
				  : (int64_t)ev->position;
	}
}

static void
apply_event(struct source_connector *s, const struct event *ev)
{
	json_t *data = json_loadb(ev->data.p, ev->data.n, 0, NULL);
	char why[CONNECTOR_WHY_SIZE];

	if (slice_is(ev->type, EVENT "created"))
		s->position = -1;
	if (slice_is(ev->type, EVENT "created") ||
	    slice_is(ev->type, EVENT "reconfigured") ||
	    slice_is(ev->type, EVENT "deleted")) {
		json_decref(s->settings);
		s->settings = migrate_connector_settings(ev->data, why);
	}
	if (!setting_is(data, "name", ""))
		json_string_set(s->name, setting_text(data, "name"));
	if (slice_is(ev->type, EVENT "activating"))
		apply_start(s, ev, data);
	/* It also writes "stopped" when the server shuts down. */
	if (slice_is(ev->type, EVENT "deactivating") ||
	    slice_is(ev->type, EVENT "failed") ||
	    slice_is(ev->type, EVENT "created"))
		s->runs = false;
	if (slice_is(ev->type, EVENT "running"))
		s->runs = true;
	json_decref(data);
}

/*
 * One that cannot be read leaves the position of the start, which loses
 * nothing.
 */
static void
apply_checkpoint(struct source_connector *s, const struct event *ev)
{
	json_t *data = json_loadb(ev->data.p, ev->data.n, 0, NULL);

	if (ev->position > s->moved_at && log_position_in(data) >= 0) {
		s->position = log_position_in(data);
		s->is_position_here = false;
	}
	json_decref(data);
}

static enum err
fold_stream(struct txn *tx, struct source_connector *s, bool of_checkpoints)
{
	char *name =
	    xasprintf("%s%s", s->stream, of_checkpoints ? "/checkpoints" : "");
	struct page *pg = page_new();
	struct stream stream = {.last = -1};
	enum err e = stream_lookup(tx, slice_str(name), &stream);
	int64_t n = of_checkpoints ? stream.last : stream.first;

	for (; (e == ERR_OK || e == ERR_NO_EVENT) && n <= stream.last; n++) {
		page_reset(pg);
		if ((e = stream_event(tx, &stream, n, pg)) == ERR_OK)
			(of_checkpoints ? apply_checkpoint : apply_event)(
			    s, &page_entry(pg, 0)->event);
	}
	page_free(&pg);
	free(name);
	return e == ERR_NO_STREAM || e == ERR_DELETED || e == ERR_NO_EVENT
		   ? ERR_OK
		   : e;
}

/* A transaction_f. */
static enum err
read_source_connector(struct txn *tx, void *arg)
{
	struct source_connector *s = arg;
	enum err e;

	s->position = -1;
	s->moved_at = 0;
	e = fold_stream(tx, s, false);
	return e == ERR_OK ? fold_stream(tx, s, true) : e;
}

/* ERR_NO_EVENT: events were renumbered, and only gRPC could translate it. */
static enum err
translate_position(const struct migrate_context *c, struct source_connector *s)
{
	const struct log_position there = {
	    (uint64_t)s->position, (uint64_t)s->position};

	if (c->is_preserving || s->is_position_here)
		return ERR_OK;
	if (c->http == NULL || !ctl_http_is_grpc(c->http))
		return ERR_NO_EVENT;
	return positions_find(&(struct reader_positions){c->http, c->store},
	    there, true, &s->position);
}

static void
print_next_steps(const struct connector *c, const struct source_connector *s)
{
	bool resumes = object_flag(c->definition, "enabled");
	json_t *settings = json_object_get(c->definition, "settings"), *value;
	char why[CONNECTOR_WHY_SIZE];
	const char *key;

	if (!findings_check(settings, NULL, why)) {
		printf("connector \"%s\": ", c->id);
		ctl_text_print_lines(stdout, slice_str(why));
	}
	json_object_foreach(settings, key, value) {
		if (!json_is_object(value) || json_object_size(value) > 0)
			continue;
		printf("connector \"%s\" needs a secret that the source has "
		       "encrypted: rillctl connectors set %s %s=@FILE\n",
		    c->id, c->id, key);
		resumes = false;
	}
	if (object_has_text(c->definition, "cause", "lost"))
		printf(
		    "connector \"%s\" has lost its position, since events were "
		    "renumbered: rillctl connectors start %s POSITION\n",
		    c->id, c->id);
	else if (resumes)
		printf("connector \"%s\" resumes where it was\n", c->id);
	else
		printf("connector \"%s\" %s: rillctl connectors start %s\n",
		    c->id,
		    s->runs ? "was running; resume it after the switch"
			    : "was stopped; to start it",
		    c->id);
}

static enum err
define_moved(const struct migrate_context *context, struct connector *c,
    struct source_connector *s)
{
	enum err e = ERR_OK;

	if (!connector_exists(c) || object_flag(c->definition, "isMoved")) {
		connector_define(c, json_string_value(s->name), s->settings);
		json_object_set_new(c->definition, "isMoved", json_true());
	}
	if (s->position >= 0) {
		if ((e = translate_position(context, s)) != ERR_OK &&
		    e != ERR_NO_EVENT)
			return e;
		connector_begin_run(c, e == ERR_OK ? s->position : 0,
		    e == ERR_OK ? "seek" : "lost");
		connector_record_filter(c, 0);
	}
	if (s->starts && s->position >= 0 && e == ERR_OK)
		connector_enable(c);
	json_object_set_new(c->definition, "followsSource",
	    json_boolean(!object_flag(c->definition, "enabled")));
	return connector_write_definition(context->store, c, slice("", 0));
}

static enum err
bring_connector(const struct migrate_context *context, struct connector *c,
    struct source_connector *s)
{
	enum err e = ERR_OK;

	if (json_object_size(c->definition) > 0 &&
	    !object_flag(c->definition, "followsSource"))
		printf("connector \"%s\" is managed here already, and stays as "
		       "it is\n",
		    c->id);
	else if ((e = define_moved(context, c, s)) == ERR_OK)
		print_next_steps(c, s);
	return e;
}

struct bringing {
	const struct migrate_context *context;
	json_t *listed; /* NULL: no switch has stopped any */
};

/* A connector_each_f. */
static enum err
bring_from_events(void *arg, struct connector *c)
{
	const struct bringing *b = arg;
	const json_t *listed = json_object_get(b->listed, c->id);
	struct source_connector s = {
	    .stream = xasprintf(KURRENTDB_CONNECTORS "%s", c->id),
	    .name = json_string(c->id)};
	enum err e =
	    transaction_read(b->context->store, read_source_connector, &s);

	s.starts =
	    b->context->folder != NULL ? s.runs : object_flag(listed, "runs");
	s.runs = s.runs || s.starts;
	if (e == ERR_OK && s.settings != NULL)
		e = bring_connector(b->context, c, &s);
	free(s.stream);
	json_decref(s.settings);
	json_decref(s.name);
	return e;
}

static enum err
bring_from_list(
    const struct migrate_context *context, const char *id, json_t *listed)
{
	struct source_connector s = {
	    .settings = json_object_get(listed, "settings"),
	    .name = json_object_get(listed, "name"),
	    .runs = object_flag(listed, "runs"),
	    .starts = object_flag(listed, "runs") && !context->is_rill,
	    .position = object_int(listed, "position")};
	struct connector c;
	enum err e = connector_read(context->store, slice_str(id), &c);

	if (e == ERR_OK)
		e = bring_connector(context, &c, &s);
	connector_fini(&c);
	return e;
}

enum err
migrate_connectors_resume(const struct migrate_context *c, json_t *listed)
{
	struct bringing b = {c, listed};
	const char *id;
	json_t *one;
	enum err e = c->is_rill ? ERR_OK
				: connector_list(c->store, KURRENTDB_CONNECTORS,
				      bring_from_events, &b);

	json_object_foreach(listed, id, one) {
		if (e == ERR_OK && json_object_get(one, "settings") != NULL)
			e = bring_from_list(c, id, one);
	}
	if (e != ERR_OK)
		ctl_text_fail(
		    0, "the connectors are not ready: %s", err_text(e));
	return e;
}

enum err
migrate_connectors_end(const struct migrate_context *c)
{
	return c->store == NULL ? ERR_OK : migrate_connectors_resume(c, NULL);
}
