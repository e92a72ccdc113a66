#include "config.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>

#include "lib/alloc.h"
#include "lib/node_client/refusal.h"
#include "lib/terminal/text.h"
#include "rillctl/client/login.h"
#include "rillctl/client/remote.h"
#include "rillctl/options/args.h"

#define MAX_RESPONSE ((size_t)64 << 20)
#define JSON_TYPE    "application/json"

void
ctl_remote_fini(struct ctl_remote *r)
{
	json_decref(r->document);
	buf_fini(&r->text);
	ctl_http_close(&r->http);
}

/* An encoded name has no asterisk, so none is replaced twice. */
static char *
fill_in_path(const char *pattern, char *const *words)
{
	char *path = xstrdup(pattern), *before, *name, *star;

	while ((star = strchr(path, '*')) != NULL) {
		before = path;
		name = ctl_http_escape(slice_str(*words++));
		path = xasprintf(
		    "%.*s%s%s", (int)(star - before), before, name, star + 1);
		free(name);
		free(before);
	}
	return path;
}

static enum err
call_node(struct ctl_remote *r)
{
	struct ctl_call *call = &r->call;
	enum err e;

	memcpy(call->headers, r->headers, sizeof(call->headers));
	if (call->body.p != NULL && call->headers[0] == NULL)
		call->headers[0] = "Content-Type: " JSON_TYPE;
	call->type = r->accept != NULL ? r->accept : JSON_TYPE;
	if (call->type[0] == '\0')
		call->type = NULL;
	call->text = &r->text;
	r->text.limit = MAX_RESPONSE;
	do
		e = ctl_http_call(r->http, call);
	while (e != ERR_OK && ctl_http_retry(r->http, call, r->timeout_ms));
	if (buf_failed(&r->text))
		snprintf(call->why, sizeof(call->why),
		    "the response from %s is too large",
		    ctl_http_node(r->http));
	json_decref(r->document);
	r->document = json_loadb(r->text.p, r->text.n, JSON_ALLOW_NUL, NULL);
	return e;
}

int
ctl_remote_send(struct ctl_remote *r, const char *method, const char *path,
    struct slice body)
{
	int status =
	    r->http != NULL ? EX_OK : ctl_login_open(&r->http, r->args);
	char *filled;
	enum err e;

	if (status != EX_OK)
		return status;
	filled = fill_in_path(path, r->args->words);
	r->call = (struct ctl_call){.path = filled,
	    .method = method,
	    .body = body,
	    .seconds = r->args->is_completing ? 1 : 0};
	e = call_node(r);
	free(filled);
	r->call.path = NULL;
	if (e != ERR_OK && !r->is_optional &&
	    (e == ERR_NO_ROUTE || r->call.status == 0 ||
		(r->call.status != r->tolerated[0] &&
		    r->call.status != r->tolerated[1])))
		ctl_refusal_report(&r->call, r->args->subject);
	*r = (struct ctl_remote){.args = r->args,
	    .call = r->call,
	    .text = r->text,
	    .document = r->document,
	    .http = r->http};
	return ctl_http_exit(e);
}

int
ctl_remote_send_json(
    struct ctl_remote *r, const char *method, const char *path, json_t *body)
{
	char *text = json_dumps(body, JSON_COMPACT);
	int status;

	json_decref(body);
	if (text == NULL)
		return ctl_text_fail(
		    EX_DATAERR, "the arguments must be valid UTF-8");
	status = ctl_remote_send(r, method, path, slice_str(text));
	explicit_bzero(text, strlen(text)); /* it may contain a password */
	free(text);
	return status;
}
