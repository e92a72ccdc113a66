/*
 * projections - /projections and /projection/<name>: the server's own, which
 * always run, and those that people write.
 *
 * What can be done with them is in projections_changed, and how they are is
 * told by projections_shown.
 */
#include "config.h"

#include <jansson.h>

#include "fcgi/http/json_out.h"
#include "fcgi/http/media.h"
#include "fcgi/http/projection_doc.h"
#include "fcgi/http/routes.h"
#include "fcgi/server/header.h"
#include "fcgi/server/intake.h"
#include "fcgi/server/request.h"
#include "fcgi/server/uri.h"
#include "fcgi/service/projection_owner.h"
#include "fcgi/service/projection_status.h"
#include "fcgi/service/projections.h"

#define MAX_CONFIG 65536

static bool
query_says_yes(struct request *r, const char *parameter)
{
	struct slice v = request_query(r, parameter);

	return header_is(v, "yes") || header_is(v, "true") || slice_is(v, "1");
}

/* Read the body, a source.  False: the reply says why not. */
static bool
read_text(struct request *r)
{
	if (header_trim(request_header(r, HEADER_CONTENT_TYPE)).n > 0)
		return intake_read(r, PROJECTION_MAX_SOURCE);
	return reply_refuse_why(&r->reply, 415, "Unsupported Media Type",
	    "Send the source with Content-Type: application/javascript.");
}

static void
try_source(struct request *r)
{
	struct slice source;
	json_t *outcome;

	if (r->who == NULL) {
		reply_refuse_why(&r->reply, 401, "Not authorized",
		    "You must sign in to start a dry run; any account will "
		    "do.");
		return;
	}
	if (!read_text(r))
		return;
	source = buf_slice(&r->body);
	outcome = projections_ask(r,
	    json_pack("{s:s%, s:b, s:o}", "try", source.p, source.n, "emits",
		query_says_yes(r, "emit"), "as", projection_asker(r)),
	    "outcome");
	if (outcome == NULL)
		return;
	projection_begin_answer(r);
	buf_add(&r->reply.body, json_string_value(outcome),
	    json_string_length(outcome));
	json_decref(outcome);
}

static void
answer_name(struct request *r, struct slice name)
{
	struct json_out o = {.buf = &r->reply.body};

	projection_begin_answer(r);
	json_out_open(&o, '{');
	json_out_string_member(&o, "name", name);
	json_out_close(&o, '}');
}

static bool
check_query(struct request *r, enum projection_mode mode)
{
	struct slice type = request_query(r, "type");

	if (type.n > 0 && !header_is(type, "js"))
		return reply_refuse_why(&r->reply, 400, "Bad Request",
		    "type must be JS: projections are written in JavaScript.");
	return mode != PROJECTION_TRANSIENT || !query_says_yes(r, "emit") ||
	       reply_refuse_why(&r->reply, 400, "Bad Request",
		   "A transient projection cannot emit events: create a "
		   "onetime projection instead.");
}

static bool
query_says_no(struct request *r, const char *parameter)
{
	struct slice v = request_query(r, parameter);

	return header_is(v, "no") || header_is(v, "false");
}

static void
answer_made(struct request *r, struct slice name)
{
	struct buf *h = &r->reply.headers;

	reply_status(&r->reply, 201, "Created");
	answer_name(r, name);
	buf_add_str(h, "Location: ");
	buf_add_slice(h, buf_slice(&r->base));
	buf_add_str(h, "/projection/");
	uri_escape(h, name);
	buf_add_str(h, "\r\n");
}

/* The path says of which kind, the query more, and the body is its source. */
static void
make_projection(struct request *r)
{
	struct slice kind = r->uri.segments[1];
	struct projection_wanted w = {
	    .mode = slice_is(kind, "transient")    ? PROJECTION_TRANSIENT
		    : slice_is(kind, "continuous") ? PROJECTION_CONTINUOUS
						   : PROJECTION_ONE_TIME,
	    .is_enabled = !query_says_no(r, "enabled"),
	    .emits = query_says_yes(r, "emit"),
	    .tracks_emitted = query_says_yes(r, "trackemittedstreams")};
	char text[GUID_TEXT_LEN + 1];

	if (!projections_may_make(r, w.mode) || !check_query(r, w.mode))
		return;
	w.name = projections_name(r, w.mode, request_query(r, "name"), text);
	if (w.name.n == 0 || !read_text(r))
		return;
	w.source = buf_slice(&r->body);
	if (projections_make(r, &w))
		answer_made(r, w.name);
}

static void
change_query(struct request *r)
{
	struct slice name = r->args[0];
	bool emits = query_says_yes(r, "emit");

	if (projections_may_change(r, name) && read_text(r) &&
	    projections_set_source(r, name, buf_slice(&r->body),
		request_query(r, "emit").n > 0 ? &emits : NULL))
		answer_name(r, name);
}

/* Whether all names are right, as far as can be told. */
static bool
check_names(struct request *r)
{
	struct buf why = {0};
	bool are = !projection_doc_has_misspelt(buf_slice(&r->body), &why);

	buf_add_char(&why, '\0');
	if (!are)
		reply_refuse_why(&r->reply, 400, "Bad Request",
		    buf_failed(&why) ? NULL : why.p);
	buf_fini(&why);
	return are;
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

	if (!intake_read(r, MAX_CONFIG))
		return NULL;
	config = json_loadb(r->body.p, r->body.n, JSON_REJECT_DUPLICATES, NULL);
	fits = json_is_object(config);
	json_object_foreach(config, name, value)
		fits = fits && (json_is_boolean(value) ||
				   (json_is_integer(value) &&
				       json_integer_value(value) >= 0));
	if (fits && check_names(r))
		return config;
	if (!fits)
		reply_refuse_why(&r->reply, 400, "Bad Request",
		    "The body must be an object whose settings are numbers, "
		    "true or false, such as {\"emitEnabled\": true}.");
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
		answer_name(r, r->args[0]);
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
		answer_name(r, r->args[0]);
}

static void
delete_projection(struct request *r)
{
	if (projections_delete(
		r, r->args[0], query_says_yes(r, "deleteEmittedStreams")))
		answer_name(r, r->args[0]);
}

const struct resource h_projections_resources[] = {
    {"/projections/any", "GET, OPTIONS", {GET(&media_json, projections_list)}},
    {"/projections/all-non-transient", "GET, OPTIONS",
	{GET(&media_json, projections_list)}},
    {"/projections/continuous", "GET, POST, OPTIONS",
	{POST(NULL, &media_json, make_projection),
	    GET(&media_json, projections_list)}},
    {"/projections/onetime", "GET, POST, OPTIONS",
	{POST(NULL, &media_json, make_projection),
	    GET(&media_json, projections_list)}},
    {"/projections/transient", "GET, POST, OPTIONS",
	{POST(NULL, &media_json, make_projection),
	    GET(&media_json, projections_list)}},
    {"/projections/dry-run", "POST, OPTIONS",
	{POST(NULL, &media_json, try_source)}},
    {"/projection/*", "GET, DELETE, OPTIONS",
	{GET(&media_json, projection_show),
	    DELETE(&media_json, delete_projection)}},
    {"/projection/*/statistics", "GET, OPTIONS",
	{GET(&media_json, projection_show)}},
    {"/projection/*/state", "GET, OPTIONS",
	{GET(&media_json, projection_show)}},
    {"/projection/*/result", "GET, OPTIONS",
	{GET(&media_json, projection_show)}},
    {"/projection/*/partitions", "GET, OPTIONS",
	{GET(&media_json, projection_show)}},
    {"/projection/*/query", "GET, PUT, OPTIONS",
	{GET(NULL, projection_show), PUT(NULL, &media_json, change_query)}},
    {"/projection/*/config", "GET, PUT, OPTIONS",
	{GET(&media_json, projection_show),
	    PUT(NULL, &media_json, change_config)}},
    {"/projection/*/command/*", "POST, OPTIONS",
	{POST(NULL, &media_json, run_command)}},
    {.path = NULL},
};
