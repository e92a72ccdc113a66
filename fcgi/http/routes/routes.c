#include "config.h"

#include "fcgi/http/response.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "lib/array_size.h"
#include "lib/logging/log.h"

extern const struct resource http_info_routes[], http_options_routes[],
    http_log_routes[], http_indexes_routes[], http_projections_routes[],
    http_stats_routes[], http_metrics_routes[], http_admin_routes[],
    http_gossip_routes[], http_clients_routes[], http_export_routes[],
    http_access_routes[], http_all_routes[], http_stream_routes[],
    http_parked_routes[], http_group_control_routes[],
    http_group_history_routes[], http_groups_routes[], http_users_routes[],
    http_health_routes[], http_query_routes[], http_event_search_routes[],
    http_tag_rules_routes[], http_erase_routes[], http_auto_scavenge_routes[],
    http_oauth_routes[], http_connectors_routes[],
    http_connector_runtime_routes[], http_connector_wait_routes[],
    http_connector_events_routes[], http_user_indexes_routes[],
    http_projection_runtime_routes[], http_index_runtime_routes[],
    http_search_routes[], http_sizes_routes[], http_problems_routes[],
    http_switch_routes[], http_web_ui_routes[];

/*
 * Literal paths come first: /streams/$all before /streams/<any>, and .../parked
 * before a group's count, which can be any word.
 */
static const struct resource *const tables[] = {http_info_routes,
    http_options_routes, http_log_routes, http_indexes_routes,
    http_projections_routes, http_stats_routes, http_metrics_routes,
    http_admin_routes, http_gossip_routes, http_clients_routes,
    http_export_routes, http_access_routes, http_all_routes, http_stream_routes,
    http_parked_routes, http_group_control_routes, http_group_history_routes,
    http_groups_routes, http_users_routes, http_health_routes,
    http_query_routes, http_event_search_routes, http_tag_rules_routes,
    http_auto_scavenge_routes, http_erase_routes, http_oauth_routes,
    http_connectors_routes, http_connector_runtime_routes,
    http_connector_wait_routes, http_connector_events_routes,
    http_user_indexes_routes, http_projection_runtime_routes,
    http_index_runtime_routes, http_search_routes, http_sizes_routes,
    http_problems_routes, http_switch_routes, http_web_ui_routes};

/* For paths that may only look as if they named an event. */
#define ABOUT_SLASHES " Write a slash in a stream name as %2F."

const struct resource *
routes_find(struct request *r)
{
	const struct slice *first = r->uri.segments;
	char initial =
	    r->uri.nsegments > 0 && first->n > 0 ? first->p[0] : '\0';
	const struct resource *res;
	size_t i;

	/* Most paths differ in their first letter, which saves the call. */
	for (i = 0; i < ARRAY_SIZE(tables); i++)
		for (res = tables[i]; res->path != NULL; res++)
			if (res->path[1] == initial &&
			    uri_match(&r->uri, res->path, r->args))
				return res;
	return NULL;
}

const struct resource_method *
routes_find_method(const struct resource *res, struct slice name)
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

/* Fail with a sentence that lists the media types that would do. */
static bool
refuse_type(struct request *r, enum err e, const char *title,
    const struct media_list *right)
{
	fail_titled(r, e, title, "It must be one of ");
	media_list_print(&r->failure.sentence, right);
	buf_add_char(&r->failure.sentence, '.');
	return false;
}

static bool
check_encoding(struct request *r)
{
	struct slice encoding =
	    header_trim(request_header(r, HEADER_CONTENT_ENCODING));
	char quoted[LOG_QUOTE_SIZE];

	if (encoding.n == 0 || header_is(encoding, "identity"))
		return true;
	log_quote(quoted, encoding);
	reply_header(&r->reply, "Accept-Encoding", "identity");
	return fail_format(r, ERR_UNSUPPORTED,
	    "Content-Encoding %.*s is not supported: send the body "
	    "uncompressed.",
	    (int)strlen(quoted) - 2, quoted + 1);
}

/*
 * A CloudEvent whose attributes are headers has data of any type, or of none.
 */
static bool
is_cloud_binary(const struct request *r, const struct media_list *consumes)
{
	return request_has(r, HEADER_CE_SPECVERSION) &&
	       r->http->sent != MEDIA_CLOUD_EVENT &&
	       r->http->sent != MEDIA_CLOUD_BATCH &&
	       media_is_listed(consumes, MEDIA_CLOUD_EVENT);
}

static bool
check_sent(struct request *r, const struct media_list *consumes)
{
	struct slice type = request_header(r, HEADER_CONTENT_TYPE);
	const char *title = "Invalid or missing Content-Type",
		   *error = media_charset_fault(type);

	r->http->sent = media_of_request(consumes, type);
	if (is_cloud_binary(r, consumes))
		r->http->sent = MEDIA_CLOUD_BINARY;
	if (r->http->sent != MEDIA_NONE)
		return check_encoding(r);
	return error != NULL ? fail_titled(r, ERR_UNSUPPORTED, title, error)
			     : refuse_type(r, ERR_UNSUPPORTED, title, consumes);
}

static bool
negotiate(struct request *r, const struct resource_method *m)
{
	bool is_append = m->need == HANDLER_APPENDS;
	struct http_state *h = r->http;

	if (m->consumes != NULL && !check_sent(r, m->consumes))
		return false;
	if (m->produces == NULL)
		return true;
	if (is_append)
		h->wanted = (struct media_choice){m->produces->any, false};
	if (!media_of_response(m->produces, request_header(r, HEADER_ACCEPT),
		request_query(r, "format"), &h->wanted) &&
	    !is_append)
		return refuse_type(r, ERR_NOT_ACCEPTABLE,
		    "Requested URI is not available in requested format",
		    m->produces);
	if (strcmp(m->name, "GET") == 0)
		h->content_type = media_content_type(h->wanted);
	return true;
}

bool
routes_refuse_path(struct request *r)
{
	bool is_stream =
	    r->uri.nsegments > 2 && slice_is(r->uri.segments[0], "streams");

	return fail_format(r, ERR_NO_ROUTE,
	    "There is no resource at this path.%s",
	    is_stream ? ABOUT_SLASHES : "");
}

/* Add Allow.  A resource with GET has HEAD as well (RFC 9110, 10.2.1). */
static void
add_allow(struct request *r, const struct resource *res)
{
	const char *get = strstr(res->allow, "GET");
	size_t n = get == NULL ? 0 : (size_t)(get - res->allow) + 3;

	r->http->allow = res->allow;
	reply_header(&r->reply, "Allow", "%.*s%s%s", (int)n, res->allow,
	    get == NULL ? "" : ", HEAD", res->allow + n);
}

bool
routes_admit(struct request *r, const struct resource *res,
    const struct resource_method *m)
{
	if (res == NULL)
		return routes_refuse_path(r);
	if (m != NULL) {
		if (negotiate(r, m))
			r->http->allow = res->allow;
		return r->failure.err == ERR_OK;
	}
	add_allow(r, res);
	if (slice_is(request_header(r, HEADER_METHOD), "OPTIONS"))
		return false;
	return fail_format(r, ERR_BAD_METHOD, "This resource allows %s.%s",
	    res->allow,
	    slice_starts(slice_str(res->path), "/streams/*/*") ? ABOUT_SLASHES
							       : "");
}
