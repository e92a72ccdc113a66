#include "config.h"

#include <inttypes.h>

#include "fcgi/http/errors.h"
#include "fcgi/http/redirect.h"
#include "fcgi/http/response.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "lib/config/conf.h"

struct status_line {
	int status;
	const char *reason; /* for a failure without a title */
};

/*
 * An error that is not listed is a 400, or a 503 if it is the server's fault.
 */
static const struct status_line statuses[ERR_COUNT] = {
    [ERR_REDIRECT] = {307, "Temporary Redirect"},
    [ERR_CONNECTOR_STATE] = {400, "Bad Request"},
    [ERR_DENIED] = {401, "Unauthorized"},
    [ERR_UNAUTHENTICATED] = {401, "Unauthorized"},
    [ERR_NO_OWNER] = {403, "Forbidden"},
    [ERR_NO_ROUTE] = {404, "Not Found"},
    [ERR_NO_STREAM] = {404, "Not Found"},
    [ERR_NO_EVENT] = {404, "Not Found"},
    [ERR_NO_GROUP] = {404, "Not Found"},
    [ERR_NO_ACCOUNT] = {404, "Not Found"},
    [ERR_NO_INDEX] = {404, "Not Found"},
    [ERR_NO_SCAVENGE] = {404, "Not Found"},
    [ERR_NO_PROJECTION] = {404, "Not Found"},
    [ERR_NO_CONNECTOR] = {404, "Not Found"},
    [ERR_BAD_METHOD] = {405, "Method Not Allowed"},
    [ERR_NOT_ACCEPTABLE] = {406, "Not Acceptable"},
    [ERR_CONFLICT] = {409, "Conflict"},
    [ERR_NEVER_RAN] = {409, "Conflict"},
    [ERR_GROUP_EXISTS] = {409, "Conflict"},
    [ERR_ACCOUNT_EXISTS] = {409, "Conflict"},
    [ERR_LOGIN_CLASH] = {409, "Conflict"},
    [ERR_PROJECTION_EXISTS] = {409, "Conflict"},
    [ERR_INDEX_EXISTS] = {409, "Conflict"},
    [ERR_CONNECTOR_EXISTS] = {409, "Conflict"},
    [ERR_DELETED] = {410, "Gone"},
    [ERR_TOO_LARGE] = {413, "Request Entity Too Large"},
    [ERR_EVENT_TOO_LARGE] = {413, "Request Entity Too Large"},
    [ERR_APPEND_TOO_LARGE] = {413, "Request Entity Too Large"},
    [ERR_URI_TOO_LONG] = {414, "URI Too Long"},
    [ERR_UNSUPPORTED] = {415, "Unsupported Media Type"},
    [ERR_READ_ONLY] = {423, "Locked"},
    [ERR_IO] = {500, "Internal Server Error"},
    [ERR_CORRUPT] = {500, "Internal Server Error"},
    [ERR_TAKEN] = {500, "Internal Server Error"},
    [ERR_DEADLOCK] = {500, "Internal Server Error"},
    [ERR_RECOVERY] = {500, "Internal Server Error"},
    [ERR_NO_PROJECTOR] = {501, "Not Implemented"},
};

static struct status_line
status_line_of(enum err e)
{
	if (statuses[e].status != 0)
		return statuses[e];
	return failure_is_servers(e)
		   ? (struct status_line){503, "Service Unavailable"}
		   : (struct status_line){400, "Bad Request"};
}

int
http_status_of(enum err e)
{
	return status_line_of(e).status;
}

/*
 * Browsers open a login dialog for "Basic", which the web UI does not want.
 * They send a login as UTF-8 only after a challenge has asked for that.
 */
static void
add_challenge(struct request *r)
{
	bool is_web_ui =
	    slice_is(request_header(r, HEADER_REQUESTED_WITH), "rill-web");

	if (r->failure.is_about_token && r->server->tokens != NULL)
		reply_header(&r->reply, "WWW-Authenticate",
		    "Bearer realm=\"ES\", error=\"invalid_token\"");
	else if (r->token.expires != 0 || !r->server->conf->passwords)
		reply_header(
		    &r->reply, "WWW-Authenticate", "Bearer realm=\"ES\"");
	else
		reply_header(&r->reply, "WWW-Authenticate", "%s realm=\"ES\"%s",
		    is_web_ui ? "X-Basic" : "Basic",
		    r->has_non_ascii_login ? ", charset=\"UTF-8\"" : "");
}

void
http_report_status(struct request *r)
{
	struct failure *f = &r->failure;
	struct status_line line = status_line_of(f->err);

	assert(f->err != ERR_OK);
	f->is_reported = true;
	http_set_status(
	    r, line.status, f->title != NULL ? f->title : line.reason);
	buf_reset(&r->reply.body);
	if (line.status == 401)
		add_challenge(r);
	if (f->retry_after_s > 0 || line.status == 503)
		reply_header(&r->reply, "Retry-After", "%" PRId64,
		    f->retry_after_s > 0 ? f->retry_after_s : 1);
}

static void
print_text(struct request *r, struct slice sentence)
{
	r->http->content_type = "text/plain; charset=utf-8";
	buf_reset(&r->reply.body);
	failure_print(&r->reply.body, r->http->reason, sentence);
	buf_add_char(&r->reply.body, '\n');
}

void
http_report(struct request *r)
{
	struct failure *f = &r->failure;

	if (f->err == ERR_OK || f->is_reported)
		return;
	http_report_status(r);
	if (f->err == ERR_REDIRECT)
		redirect_to_node(r, f->master_url);
	else
		print_text(r, buf_slice(&f->sentence));
	buf_fail_with(&r->reply.body, &f->sentence);
}

bool
http_refuse(
    struct request *r, int status, const char *reason, const char *sentence)
{
	http_set_status(r, status, reason);
	print_text(r, slice_str(sentence));
	return false;
}
