/*
 * management - /v2/indexes, which is KurrentDB's, and /indexes/user, which also
 * says how far each index is.  Strict parsers would refuse that in the first.
 */
#include "config.h"

#include <sys/param.h>

#include "fcgi/http/errors.h"
#include "fcgi/http/formats/document.h"
#include "fcgi/http/media.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/service/user_indexes.h"
#include "lib/identity.h"
#include "lib/json/object.h"
#include "store/audit/record.h"

#define TYPE_URL "type.googleapis.com/"

/* Those of google.rpc.Code. */
enum { CODE_INVALID = 3, CODE_NOT_FOUND = 5, CODE_EXISTS };

static json_t *
describe_details(const struct failure *f)
{
	const bool exists = f->err == ERR_INDEX_EXISTS;

	if (f->err == ERR_INVALID)
		return json_array();
	return json_pack("[{ss ss ss s{}} {ss++ so}]", "@type",
	    TYPE_URL "google.rpc.ErrorInfo", "reason",
	    exists ? "INDEX_ALREADY_EXISTS" : "INDEX_NOT_FOUND", "domain",
	    "indexes", "metadata", "@type",
	    TYPE_URL "kurrentdb.protocol.v2.indexes.errors.Index",
	    exists ? "AlreadyExists" : "NotFound", "ErrorDetails", "name",
	    audit_text(f->stream));
}

/* KurrentDB's own errors come as a google.rpc.Status. */
static void
report_failure(struct request *r)
{
	const struct failure *f = &r->failure;
	const int code = f->err == ERR_NO_INDEX       ? CODE_NOT_FOUND
			 : f->err == ERR_INDEX_EXISTS ? CODE_EXISTS
						      : CODE_INVALID;

	if (code == CODE_INVALID && f->err != ERR_INVALID)
		return;
	http_report_status(r);
	document_reply(r, json_pack("{si so so}", "code", code, "message",
			      audit_text(buf_slice(&f->sentence)), "details",
			      describe_details(f)));
}

static void
run_command(struct request *r, enum index_verb verb)
{
	struct index_command c = {.verb = verb, .name = r->args[0]};

	if (user_indexes_check_manager(r) &&
	    ((verb != INDEX_CREATE && verb != INDEX_SET_RIGHTS) ||
		(c.definition = document_read(r, USER_INDEX_MAX_REQUEST)) !=
		    NULL) &&
	    user_indexes_execute(r, &c))
		document_reply(r, json_object());
	report_failure(r);
	json_decref(c.definition);
}

static void
create_index(struct request *r)
{
	run_command(r, INDEX_CREATE);
}

static void
start_or_stop(struct request *r)
{
	run_command(r,
	    slice_is(r->uri.segments[3], "start") ? INDEX_START : INDEX_STOP);
}

static void
set_rights(struct request *r)
{
	run_command(r, INDEX_SET_RIGHTS);
}

static void
delete_index(struct request *r)
{
	run_command(r, INDEX_DELETE);
}

static json_t *
describe_index(const struct user_index *x)
{
	json_t *index = json_deep_copy(x->definition);

	json_object_set_new(index, "state",
	    json_string(
		x->is_started ? "INDEX_STATE_STARTED" : "INDEX_STATE_STOPPED"));
	return index;
}

static void
show_index(struct request *r)
{
	struct user_index_state s = {.indexes = NULL};
	const struct user_index *x;

	if (user_indexes_list(r, &s) &&
	    (x = user_indexes_require(r, s.indexes, r->args[0])) != NULL)
		document_reply(
		    r, json_pack("{so}", "index", describe_index(x)));
	report_failure(r);
	user_indexes_release(&s.indexes);
}

/* NULL: there are none. */
static json_t *
describe_failures(const struct index_failures *f)
{
	if (f->total == 0)
		return NULL;
	return json_pack("{sI sI sI}", "thrown",
	    (json_int_t)f->counts[INDEX_THREW], "wrongType",
	    (json_int_t)f->counts[INDEX_WRONG_TYPE], "lastPosition",
	    (json_int_t)f->last);
}

static json_t *
describe_rights(const struct user_index *x, const struct index_failures *f)
{
	return json_pack("{so sI sb}", "rights",
	    user_index_is_limited(x) ? json_deep_copy(x->roles)
				     : json_pack("[s]", IDENTITY_ADMINS),
	    "unreadable", (json_int_t)f->counts[INDEX_UNREADABLE], "lostRight",
	    f->is_waiting);
}

static json_t *
describe_all(struct index_report *report, bool with_progress)
{
	struct user_index_state *s = &report->state;
	json_t *list = json_array(), *index;
	const struct user_index *x;
	uint64_t position;

	for (x = s->indexes->all; x < s->indexes->all + s->indexes->n; x++) {
		position = MIN(index_progress_of(&s->progress, x->id), s->end);
		index = describe_index(x);
		if (with_progress)
			json_object_update_new(
			    index, json_pack("{sb sI sb so*}", "compiled",
				       x->is_compiled, "position",
				       (json_int_t)position, "complete",
				       position == s->end, "failures",
				       describe_failures(
					   &report->of[x - s->indexes->all])));
		if (report->who != NULL)
			json_object_update_new(
			    index, describe_rights(
				       x, &report->of[x - s->indexes->all]));
		json_array_append_new(list, index);
	}
	return json_pack("{so* so}", "end",
	    with_progress ? json_integer((json_int_t)s->end) : NULL, "indexes",
	    list);
}

/* Only managers see failures and rights. */
static void
list_indexes(struct request *r)
{
	const bool with_progress = slice_is(r->uri.segments[1], "user");
	struct index_report report = {.state.indexes = NULL};

	if (with_progress && identity_is_operator(r->who)
		? user_indexes_report(r, &report)
		: user_indexes_list(r, &report.state))
		document_reply(r, describe_all(&report, with_progress));
	user_indexes_release(&report.state.indexes);
}

const struct resource http_user_indexes_routes[] = {
    {"/indexes/user", CALLERS_USUAL, "GET, OPTIONS", {GET(NULL, list_indexes)}},
    {"/v2/indexes", CALLERS_USUAL, "GET, OPTIONS", {GET(NULL, list_indexes)}},
    {"/v2/indexes/", CALLERS_USUAL, "GET, OPTIONS", {GET(NULL, list_indexes)}},
    {"/v2/indexes/*", CALLERS_USUAL, "GET, POST, DELETE, OPTIONS",
	{GET(NULL, show_index), POST(&media_json, NULL, create_index),
	    DELETE(NULL, delete_index)}},
    {"/v2/indexes/*/start", CALLERS_USUAL, "POST, OPTIONS",
	{POST(NULL, NULL, start_or_stop)}},
    {"/v2/indexes/*/stop", CALLERS_USUAL, "POST, OPTIONS",
	{POST(NULL, NULL, start_or_stop)}},
    {"/v2/indexes/*/rights", CALLERS_USUAL, "POST, OPTIONS",
	{POST(&media_json, NULL, set_rights)}},
    {.path = NULL},
};
