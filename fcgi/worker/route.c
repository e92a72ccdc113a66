#include "config.h"

#include <ctype.h>
#include <stdio.h>

#include "fcgi/auth/auth.h"
#include "fcgi/grpc/services.h"
#include "fcgi/http/caching.h"
#include "fcgi/http/media.h"
#include "fcgi/http/options.h"
#include "fcgi/http/routes.h"
#include "fcgi/server/header.h"
#include "fcgi/server/host.h"
#include "fcgi/server/request.h"
#include "fcgi/server/response_cache.h"
#include "fcgi/worker/route.h"
#include "store/base/log.h"

/* Of the h_*.c, but for those of services.h. */
extern const struct resource h_node_resources[];
extern const struct resource h_indexes_resources[];
extern const struct resource h_projections_resources[];
extern const struct resource h_stats_resources[];
extern const struct resource h_agent_resources[];
extern const struct resource h_clients_resources[];
extern const struct resource h_export_resources[];
extern const struct resource h_access_resources[];
extern const struct resource h_all_resources[];
extern const struct resource h_stream_resources[];
extern const struct resource h_parked_resources[];
extern const struct resource h_subscriptions_resources[];
extern const struct resource h_tcp_ask_resources[];
extern const struct resource h_tcp_consume_resources[];
extern const struct resource h_tcp_follow_resources[];
extern const struct resource h_tcp_write_resources[];
extern const struct resource h_users_resources[];

/* Tables with literal paths come first: /streams/$all before /streams/<any>. */
static const struct resource *const tables[] = {
    h_node_resources,
    h_indexes_resources,
    h_projections_resources,
    h_stats_resources,
    h_agent_resources,
    h_clients_resources,
    h_export_resources,
    h_access_resources,
    h_all_resources,
    h_stream_resources,
    h_parked_resources, /* before the next, whose count may be any word */
    h_subscriptions_resources,
    h_users_resources,
    h_tcp_ask_resources,
    h_tcp_consume_resources,
    h_tcp_follow_resources,
    h_tcp_write_resources,
};

/* What a path goes on with behind a segment; NULL: it has another there. */
static const char *
pass_segment(const char *path, struct slice segment)
{
	size_t i = 0;

	while (i < segment.n && path[i] == segment.p[i] && path[i] != '/' &&
	       path[i] != '\0')
		i++;
	return i == segment.n && (path[i] == '/' || path[i] == '\0') ? path + i
								     : NULL;
}

/* Whether the request's path fits; then request->args are filled in. */
static bool
path_fits(struct request *r, const char *path)
{
	const struct slice *segment = r->uri.segments,
			   *end = segment + r->uri.nsegments;
	struct slice *arg = r->args;

	for (; segment < end && *path == '/' && path[1] != '\0'; segment++) {
		if (path[1] == '*') {
			*arg++ = *segment;
			path += 2;
		} else if ((path = pass_segment(path + 1, *segment)) == NULL) {
			return false;
		}
	}
	return segment == end && (*path == '\0' || strcmp(path, "/") == 0) &&
	       r->uri.trailing_slash == (*path == '/');
}

static const struct resource *
find_in_tables(struct request *r, const struct resource *const *all, size_t n)
{
	const struct resource *res;
	size_t i;

	for (i = 0; i < n; i++)
		for (res = all[i]; res->path != NULL; res++)
			if (path_fits(r, res->path))
				return res;
	return NULL;
}

static const struct resource *
find_resource(struct request *r)
{
	const size_t n = sizeof(tables) / sizeof(tables[0]);
	const struct resource *res = find_in_tables(r, tables, n);

	return res != NULL ? res : find_in_tables(r, services, SERVICES);
}

static const struct resource_method *
find_method(const struct resource *res, struct slice name)
{
	size_t i;

	if (slice_is(name, "HEAD"))
		name = slice_str("GET");
	for (i = 0; i < RESOURCE_MAX_METHODS; i++)
		if (res->methods[i].name != NULL &&
		    slice_is(name, res->methods[i].name))
			return &res->methods[i];
	return NULL;
}

/* Refuse a media type, with a sentence that names those that would be right. */
static void
refuse_type(struct request *r, int status, const char *reason,
    const struct media_list *right)
{
	struct buf why = {0};

	buf_add_str(&why, "It must be one of ");
	media_list_print(&why, right);
	buf_add(&why, ".", 2); /* and its NUL */
	if (buf_failed(&why))
		reply_error(&r->reply, ERR_NO_MEMORY);
	else
		reply_refuse_why(&r->reply, status, reason, why.p);
	buf_fini(&why);
}

/*
 * This and the next checks return false when the request is refused, and the
 * reply says so.
 */
static bool
check_encoding(struct request *r)
{
	struct slice encoding =
	    header_trim(request_header(r, HEADER_CONTENT_ENCODING));
	char why[LOG_QUOTE_SIZE + 80], quoted[LOG_QUOTE_SIZE];

	if (encoding.n == 0 || header_is(encoding, "identity"))
		return true;
	log_quote(quoted, encoding);
	snprintf(why, sizeof(why),
	    "Content-Encoding %.*s is not supported: send the body "
	    "uncompressed.",
	    (int)strlen(quoted) - 2, quoted + 1);
	reply_refuse_why(&r->reply, 415, "Unsupported Media Type", why);
	reply_header(&r->reply, "Accept-Encoding", "identity");
	return false;
}

/*
 * A CloudEvent whose attributes are headers has data of any type, or of none.
 */
static bool
is_cloud_binary(const struct request *r, const struct media_list *takes)
{
	return request_has(r, HEADER_CE_SPECVERSION) &&
	       r->sent != MEDIA_CLOUD_EVENT && r->sent != MEDIA_CLOUD_BATCH &&
	       media_is_listed(takes, MEDIA_CLOUD_EVENT);
}

static bool
check_sent(struct request *r, const struct media_list *takes)
{
	struct slice type = request_header(r, HEADER_CONTENT_TYPE);
	const char *reason = "Invalid or missing Content-Type",
		   *fault = media_charset_fault(type);

	r->sent = media_of_request(takes, type);
	if (is_cloud_binary(r, takes))
		r->sent = MEDIA_CLOUD_BINARY;
	if (r->sent != MEDIA_NONE)
		return check_encoding(r);
	if (fault != NULL)
		reply_refuse_why(&r->reply, 415, reason, fault);
	else
		refuse_type(r, 415, reason, takes);
	return false;
}

static bool
negotiate(struct request *r, const struct resource_method *m)
{
	bool is_append = m->need == RESOURCE_APPENDS;

	if (m->takes != NULL && !check_sent(r, m->takes))
		return false;
	if (is_append)
		r->wanted = (struct media_choice){m->gives->any, false};
	if (m->gives != NULL &&
	    !media_of_response(m->gives, request_header(r, HEADER_ACCEPT),
		request_query(r, "format"), &r->wanted) &&
	    !is_append) {
		refuse_type(r, 406,
		    "Requested URI is not available in requested format",
		    m->gives);
		return false;
	}
	if (m->gives != NULL && strcmp(m->name, "GET") == 0)
		r->reply.content_type = media_content_type(r->wanted);
	return true;
}

/* Added where a path may only seem to be about an event. */
#define ABOUT_SLASHES " Write a slash in a stream name as %2F."

static void
refuse_method(struct request *r, const struct resource *res)
{
	static const char below[] = "/streams/*/*";
	char why[160];

	snprintf(why, sizeof(why), "This resource allows %s.%s", res->allow,
	    strncmp(res->path, below, sizeof(below) - 1) == 0 ? ABOUT_SLASHES
							      : "");
	reply_refuse_why(&r->reply, 405, "Method Not Allowed", why);
}

static void
refuse_path(struct request *r)
{
	bool is_stream =
	    r->uri.nsegments > 2 && slice_is(r->uri.segments[0], "streams");

	reply_refuse_why(&r->reply, 404, "Not Found",
	    is_stream ? "There is no resource at this path." ABOUT_SLASHES
		      : "There is no resource at this path.");
}

/* Add Allow.  A resource with GET has HEAD as well (RFC 9110, 10.2.1). */
static void
tell_methods(struct request *r, const struct resource *res)
{
	const char *get = strstr(res->allow, "GET");
	size_t n = get == NULL ? 0 : (size_t)(get - res->allow) + 3;

	r->reply.allow = res->allow;
	reply_header(&r->reply, "Allow", "%.*s%s%s", (int)n, res->allow,
	    get == NULL ? "" : ", HEAD", res->allow + n);
}

static bool
is_attribute(struct slice name)
{
	size_t i = 0;

	while (i < name.n &&
	       (isalnum((unsigned char)name.p[i]) != 0 || name.p[i] == '-'))
		i++;
	return i == name.n && header_starts(name, "ce-");
}

/*
 * Let scripts of other origins send a CloudEvent's attributes as headers: there
 * may be any, so those that a browser asks about are named, beside what
 * reply_print() allows.
 */
static void
allow_attributes(struct request *r)
{
	struct slice rest = request_header(r, HEADER_ASKED_HEADERS), name;
	const char *comma;

	while (rest.n > 0) {
		comma = memchr(rest.p, ',', rest.n);
		name = slice(
		    rest.p, comma == NULL ? rest.n : (size_t)(comma - rest.p));
		rest = slice_from(rest, name.n + (comma != NULL));
		name = header_trim(name);
		if (!is_attribute(name))
			continue;
		buf_add_str(&r->reply.allowed, ", ");
		buf_add_slice(&r->reply.allowed, name);
	}
}

static void
answer_request(struct request *r, const struct route *to)
{
	const struct resource *res = to->resource;

	if (res == NULL) {
		refuse_path(r);
	} else if (slice_is(request_header(r, HEADER_METHOD), "OPTIONS")) {
		tell_methods(r, res);
		allow_attributes(r);
	} else if (to->method == NULL) {
		tell_methods(r, res);
		refuse_method(r, res);
	} else if (negotiate(r, to->method)) {
		r->reply.allow = res->allow;
		if (!to->method->is_write_call || options_for_write_call(r))
			to->method->handle(r);
	}
}

/* Refuse a request with a header that must not come twice. */
static bool
headers_check(struct request *r)
{
	char why[160];

	if (r->notes.twice == NULL)
		return true;
	snprintf(why, sizeof(why),
	    "%s was sent more than once; names with another character in place "
	    "of - count as the same header.",
	    r->notes.twice);
	reply_refuse_why(&r->reply, 400, "Bad Request", why);
	return false;
}

/*
 * gRPC must not come by FastCGI from these.  nginx takes the end of a worker
 * that dies for that of the answer, so a reader would miss events and not know;
 * Apache passes chunks on as if they were messages.
 */
static bool
front_check(struct request *r)
{
	struct slice server = request_header(r, HEADER_SERVER_SOFTWARE);
	const char *why = NULL;

	if (r->reply.is_grpc && slice_starts(server, "nginx"))
		why = "gRPC does not work through nginx's fastcgi_pass: use "
		      "grpc_pass to send it to rill-gateway.";
	else if (r->reply.is_grpc && slice_starts(server, "Apache"))
		why = "gRPC does not work through Apache: connect to "
		      "rill-gateway directly, or through HAProxy or nginx.";
	return why == NULL ||
	       reply_refuse_why(&r->reply, 404, "Not Found", why);
}

/* False: the reply says what is wrong with the request as such. */
static bool
check_request(struct request *r, const struct route *to)
{
	if (to->fault == ERR_NO_MEMORY || buf_failed(&r->base) ||
	    buf_failed(&r->notes.joined)) {
		reply_error(&r->reply, ERR_NO_MEMORY);
		return false;
	}
	if (to->fault != ERR_OK) {
		reply_refuse_why(&r->reply,
		    to->fault == ERR_TOO_LARGE ? 414 : 400,
		    to->fault == ERR_TOO_LARGE ? "URI Too Long" : "Bad Request",
		    to->why);
		return false;
	}
	return headers_check(r) && front_check(r) && host_check(r) &&
	       auth_check(r);
}

struct route
route_find(struct request *r)
{
	struct route to = {.resource = NULL};

	to.fault = uri_parse(
	    &r->uri, request_header(r, HEADER_URI), &r->room, &to.why);
	if (to.fault == ERR_OK)
		to.resource = find_resource(r);
	if (to.resource != NULL)
		to.method =
		    find_method(to.resource, request_header(r, HEADER_METHOD));
	return to;
}

void
route_request(struct request *r, const struct route *to)
{
	r->reply.without_body =
	    slice_is(request_header(r, HEADER_METHOD), "HEAD");
	r->reply.to_web_ui =
	    slice_is(request_header(r, HEADER_REQUESTED_WITH), "rill-web");
	if (!check_request(r, to))
		return;
	r->reply.is_anybodys = r->who == NULL;
	if (!answer_cache_repeat(r))
		answer_request(r, to);
	if (r->state == REQUEST_RUNNING)
		caching_settle(r);
}
