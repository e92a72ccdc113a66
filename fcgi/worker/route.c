#include "config.h"

#include "fcgi/auth/auth.h"
#include "fcgi/auth/projector.h"
#include "fcgi/auth/trusted.h"
#include "fcgi/grpc/call.h"
#include "fcgi/http/caching.h"
#include "fcgi/http/errors.h"
#include "fcgi/http/options.h"
#include "fcgi/http/response.h"
#include "fcgi/server/fastcgi/mux_call.h"
#include "fcgi/server/host.h"
#include "fcgi/server/refusals.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/tcp/commands.h"
#include "fcgi/worker/otlp/exporter.h"
#include "fcgi/worker/route.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/identity.h"
#include "lib/logging/log.h"
#include "protocol/relay.h"
#include "store/process/store.h"

/*
 * A gRPC call is an HTTP request too, and must pass as one for such a resource.
 */
#define CALL(need)                                    \
	[need] = {"", CALLERS_USUAL, "POST, OPTIONS", \
	    {{"POST", &media_grpc, &media_grpc, NULL, need}}}
static const struct resource call_resources[] = {
    CALL(HANDLER_READS), CALL(HANDLER_APPENDS), CALL(HANDLER_WAITS)};

#define SCRAPE_WAIT_MS 1000 /* for a store that is being recovered */

/*
 * A path of the other kind is found too, to be refused for what is wrong with
 * it.
 */
static void
find_resource(struct request *r, struct route *to)
{
	bool is_rpc = r->protocol->is_rpc;

	if (!is_rpc && (to->resource = routes_find(r)) != NULL)
		return;
	if ((to->call = grpc_find_method(r, tcp_methods)) == NULL)
		to->call = grpc_find_service(r);
	if (to->call != NULL)
		to->resource = &call_resources[to->call->need];
	else if (is_rpc)
		to->resource = routes_find(r);
}

/* TCP requests are relayed in gRPC calls, but do not count as such. */
static void
count_call(struct request *r, const struct grpc_method *m)
{
	const char *path = m == NULL ? "" : m->path;

	if (slice_starts(slice_str(path), RELAY_SERVICE))
		return;
	if (m != NULL && m->need == HANDLER_APPENDS)
		meter_begin_call(r, TALLY_APPEND);
	else if (strcmp(path, "/event_store.client.streams.Streams/Read") == 0)
		meter_begin_call(r, TALLY_READ);
	else
		meter_begin_call(r, TALLY_TIMED);
}

static const char *
path_of(const struct route *to)
{
	if (to->call != NULL)
		return to->call->path;
	return to->resource != NULL ? to->resource->path : "";
}

static enum route_callers
callers_of(const struct route *to)
{
	if (to->call != NULL)
		return to->call->callers;
	return to->resource != NULL ? to->resource->callers : CALLERS_USUAL;
}

static enum tally_protocol
protocol_of(const struct request *r)
{
	if (slice_starts(slice_str(r->route), RELAY_SERVICE))
		return TALLY_TCP;
	return r->protocol->is_rpc ? TALLY_GRPC : TALLY_HTTP;
}

static bool
is_append(const struct route *to)
{
	return to->method != NULL &&
	       (to->method->need == HANDLER_APPENDS ||
		   (strcmp(to->method->name, "DELETE") == 0 &&
		       strcmp(path_of(to), "/streams/*") == 0));
}

struct route
route_begin(struct request *r)
{
	struct route to = {.resource = NULL};

	request_begin(r);
	http_begin(r);
	r->protocol = grpc_is_call(r) ? &grpc_protocol : &http_protocol;
	to.fault = uri_parse(
	    &r->uri, request_header(r, HEADER_URI), &r->room, &to.why);
	if (to.fault == ERR_OK)
		find_resource(r, &to);
	if (to.resource != NULL)
		to.method = routes_find_method(
		    to.resource, request_header(r, HEADER_METHOD));
	r->route = path_of(&to);
	r->callers = callers_of(&to);
	r->append = (struct meter_append){
	    .protocol = protocol_of(r), .is_append = is_append(&to)};
	r->as_kurrentdb =
	    to.call != NULL ||
	    (to.resource != NULL &&
		slice_is(request_query(r, "rules"), OPTIONS_KURRENTDB_RULES));
	if (r->protocol->is_rpc)
		count_call(r, to.call);
	return to;
}

/* The setting of KurrentDB that turns a route on. */
static const char *
enabling_setting(struct slice route)
{
	if (slice_starts(route, "/admin") || slice_starts(route, "/web"))
		return "DisableAdminUi=false";
	if (slice_starts(route, "/stats") || slice_starts(route, "/metrics"))
		return "DisableStatsOnHttp=false";
	return slice_starts(route, "/gossip") ? "DisableGossipOnHttp=false"
					      : "EnableAtomPubOverHttp=true";
}

/* After auth_check(), which has verified that the projector is the caller. */
static bool
check_enabled(struct request *r, const struct route *to)
{
	return to->call != NULL ||
	       !conf_disables_route(r->server->conf, path_of(to)) ||
	       projector_is_caller(r) ||
	       fail_format(r, ERR_NO_ROUTE,
		   CONF_ROUTE_IS_OFF
		   ": %s. If the node has KurrentDB's settings, set %s; "
		   "otherwise change disabled_routes in rill.json.",
		   path_of(to), enabling_setting(slice_str(path_of(to))));
}

bool
route_is_reset(const struct route *to)
{
	return to->resource != NULL &&
	       strcmp(to->resource->path, "/admin/reset") == 0;
}

static bool
needs_sign_in(const struct conf *c, enum route_callers callers)
{
	const bool is_required = c->sign_in == CONF_SIGN_IN_REQUIRED;
	const bool opens_endpoints =
	    c->anonymous_access & CONF_ANONYMOUS_ENDPOINTS;

	if (c->sign_in == CONF_SIGN_IN_OFF)
		return callers != CALLERS_ANY && callers != CALLERS_GOSSIP;
	switch (callers) {
	case CALLERS_ANY:
		return false;
	case CALLERS_GOSSIP:
		return is_required && !c->anonymous_gossip && !opens_endpoints;
	case CALLERS_STREAMS:
		return is_required &&
		       !(c->anonymous_access & CONF_ANONYMOUS_STREAMS);
	case CALLERS_ENDPOINTS:
	case CALLERS_MONITORS:
		return is_required && !opens_endpoints;
	case CALLERS_ACCOUNTS:
		return is_required ||
		       c->permissions == CONF_PERMISSIONS_KURRENTDB;
	case CALLERS_USUAL:
		break;
	}
	return is_required;
}

/* The clients of these calls expect "access denied" for each message. */
static bool
is_refused_by_message(const struct request *r, const struct route *to)
{
	return to->call != NULL && (protocol_of(r) == TALLY_TCP ||
				       to->call == grpc_batch_append_methods);
}

/*
 * Apply "sign_in" and "permissions" to anonymous callers, after auth_check();
 * ACLs decide the rest.  Fails with ERR_DENIED, but a call whose messages are
 * answered one by one continues as identity_barred().  A browser sends no
 * credentials with OPTIONS, and no handler runs for it.
 */
static bool
check_anonymous(struct request *r, const struct route *to)
{
	if (identity_is_signed_in(r->who) ||
	    !needs_sign_in(r->server->conf, r->callers) ||
	    (r->server->reset_right == RESET_BY_ANYBODY &&
		route_is_reset(to)) ||
	    (identity_is_barred(r->who) && r->callers == CALLERS_MONITORS) ||
	    slice_is(request_header(r, HEADER_METHOD), "OPTIONS"))
		return true;
	if (r->server->conf->sign_in == CONF_SIGN_IN_OFF)
		return fail_because(r, ERR_DENIED,
		    "An insecure node does not serve pages of other sites. If "
		    "this host name is the node's own, add it to \"hosts\".");
	if (!is_refused_by_message(r, to))
		return fail_because(
		    r, ERR_DENIED, "This node requires you to sign in.");
	identity_free(&r->who);
	r->who = identity_keep(identity_barred());
	return true;
}

/*
 * A node whose store is closed cannot check credentials, but its alerts must
 * still say what is wrong.  Such a scrape continues as identity_barred().
 */
static bool
admit_unverified_scrape(struct request *r)
{
	struct store *st = r->server->store;

	if (r->callers != CALLERS_MONITORS ||
	    r->server->conf->sign_in == CONF_SIGN_IN_OFF ||
	    conf_disables_route(r->server->conf, r->route) ||
	    (!request_has(r, HEADER_AUTHORIZATION) &&
		trusted_certificate_login(r).n == 0) ||
	    store_await(st, clock_mono_ms() + SCRAPE_WAIT_MS) == ERR_OK)
		return false;
	request_wipe_header(r, HEADER_AUTHORIZATION);
	r->account.number = EVENT_NUMBER_NONE;
	r->who = identity_keep(identity_barred());
	return true;
}

static bool
check_request(struct request *r, const struct route *to)
{
	if (to->fault == ERR_NO_MEMORY || buf_failed(&r->base) ||
	    buf_failed(&r->notes.joined))
		return fail_with(r, ERR_NO_MEMORY);
	if (to->fault != ERR_OK)
		return fail_because(r,
		    to->fault == ERR_TOO_LARGE ? ERR_URI_TOO_LONG : ERR_INVALID,
		    to->why);
	if (r->notes.twice != NULL)
		return fail_format(r, ERR_INVALID,
		    "%s was sent more than once; names with another character "
		    "in place of - count as the same header.",
		    r->notes.twice);
	return (!r->protocol->is_rpc || grpc_check_front(r)) && host_check(r) &&
	       (admit_unverified_scrape(r) ||
		   (auth_check(r) && check_enabled(r, to) &&
		       check_anonymous(r, to)));
}

void
route_request(struct request *r, const struct route *to)
{
	bool is_rpc = r->protocol->is_rpc;

	if (!is_rpc && !streaming_need_connection(r))
		return;
	if (!check_request(r, to) || (!is_rpc && caching_find_response(r)) ||
	    !routes_admit(r, to->resource, to->method))
		return;
	r->has_default_limits =
	    r->server->conf->kurrentdb_limits &&
	    (projector_is_caller(r) ||
		slice_starts(slice_str(path_of(to)), RELAY_SERVICE));
	if (to->call == NULL && is_rpc)
		routes_refuse_path(r);
	else if (to->call == NULL)
		to->method->handle(r);
	else if (grpc_check_role(r, to->call))
		to->call->handle(r);
}

/* A reply that lacks a part must not look complete. */
static void
fail_cut_reply(struct request *r)
{
	buf_reset(&r->reply.headers);
	buf_reset(&r->reply.own_headers);
	if (buf_error(&r->reply.body) == ERR_TOO_LARGE)
		fail_because(r, ERR_TOO_LARGE,
		    "The response would be larger than 256 MiB: request fewer "
		    "events at once.");
	else
		fail_with(r, ERR_NO_MEMORY);
}

#define DAMAGE_ADVICE                                                     \
	" next=\"run `rillctl verify`, and `rillctl repair` if it finds " \
	"faults\""

/*
 * The line has HTTP's status for the error whatever the protocol, so that one
 * search finds all failures of a kind.  Those that can come in floods are
 * rate-limited.  The client gets the request's id, to find the line by.
 */
static void
log_failure(struct request *r)
{
	struct slice uri = request_header(r, HEADER_URI);
	char method[LOG_QUOTE_SIZE], path[LOG_QUOTE_SIZE];
	int status = http_status_of(r->failure.err);
	bool is_internal = status == http_status_of(ERR_IO),
	     may_flood = status == http_status_of(ERR_BUSY) ||
			 r->failure.err == ERR_READ_ONLY;
	struct buf text = {0};
	struct slice told;

	failure_print(&text, r->failure.title, buf_slice(&r->failure.sentence));
	told = buf_failed(&text) ? slice("", 0) : buf_slice(&text);
	log_quote(method, request_header(r, HEADER_METHOD));
	if (!r->server->conf->log_event_data)
		uri = slice_str(r->route);
	log_quote(path, slice_take(&uri, '?'));
	if (!may_flood || refusals_admit(r->server->refusals, told))
		(is_internal ? log_error : log_warn)("request",
		    "status=%d method=%s path=%s ms=%lld told=\"%.*s\"%s",
		    status, method, path,
		    (long long)(clock_mono_us() - r->came_us) / 1000,
		    (int)told.n, told.p,
		    r->failure.err == ERR_CORRUPT || r->failure.err == ERR_IO
			? DAMAGE_ADVICE
			: "");
	reply_own_header(&r->reply, "X-Request-Id", "%s", r->id);
	buf_fini(&text);
}

static void
log_request(const struct request *r)
{
	(r->server->conf->log_requests ? log_info : log_debug)("request",
	    "status=%d method=\"%s\" path=\"%s\" ms=%lld", http_final_status(r),
	    meter_method_name(meter_method(r)), r->route,
	    (long long)(clock_mono_us() - r->came_us) / 1000);
}

void
route_end(struct request *r)
{
	if (r->mux_call != NULL && r->mux_call->is_sent_back) {
		request_end(r);
		return;
	}
	input_budget_explain(r);
	r->protocol->finish(r);
	if (!r->streaming.has_begun && reply_is_cut(&r->reply)) {
		fail_cut_reply(r);
		r->protocol->finish(r);
	}
	if (failure_is_logged(r->failure.err))
		log_failure(r);
	else
		log_request(r);
	meter_end_append(r);
	otlp_exporter_record(r);
	request_end(r);
}
