#include "config.h"

#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/worker/anonymous.h"
#include "lib/config/conf.h"
#include "lib/identity.h"
#include "protocol/relay.h"

#define GRPC "/event_store.client."

/* Probes, the way to the UI, and what a client asks before it signs in. */
static const char *const always_open[] = {"/", "/web", "/ping", "/info",
    "/health/live", "/openapi.json",
    GRPC "server_features.ServerFeatures/GetSupportedMethods", NULL};
static const char *const gossip_routes[] = {
    "/gossip", GRPC "gossip.Gossip/Read", NULL};

/* Prefixes of what KurrentDB never serves anonymously, whatever its options. */
static const char *const closed_by_kurrentdb[] = {"/subscriptions",
    "/projection", "/users", GRPC "persistent_subscriptions.",
    GRPC "projections.", GRPC "users.", RELAY_CONSUME, NULL};

/* Prefixes of what "anonymous_access" can open. */
static const char *const stream_routes[] = {"/streams", "/query", "/events",
    GRPC "streams.", "/kurrentdb.protocol.v2.streams.", RELAY_ASK, RELAY_WRITE,
    RELAY_FOLLOW, NULL};
static const char *const endpoint_routes[] = {
    "/stats", "/metrics", "/info/options", GRPC "monitoring.", NULL};

/* Their clients expect "access denied" as the response to each message. */
static const char *const refused_by_message[] = {GRPC
    "streams.Streams/BatchAppend",
    RELAY_ASK, RELAY_WRITE, RELAY_FOLLOW, RELAY_CONSUME, NULL};

static bool
is_listed(const char *const *list, const char *route)
{
	while (*list != NULL && strcmp(*list, route) != 0)
		list++;
	return *list != NULL;
}

static bool
has_listed_prefix(const char *const *list, const char *route)
{
	while (*list != NULL && !slice_starts(slice_str(route), *list))
		list++;
	return *list != NULL;
}

static bool
is_exempt(enum conf_anonymous access, const char *route)
{
	return ((access & CONF_ANONYMOUS_STREAMS) &&
		   has_listed_prefix(stream_routes, route)) ||
	       ((access & CONF_ANONYMOUS_ENDPOINTS) &&
		   has_listed_prefix(endpoint_routes, route));
}

static bool
needs_sign_in(const struct conf *c, const char *route)
{
	if (is_listed(gossip_routes, route))
		return c->sign_in == CONF_SIGN_IN_REQUIRED &&
		       !c->anonymous_gossip &&
		       !(c->anonymous_access & CONF_ANONYMOUS_ENDPOINTS);
	if (c->sign_in == CONF_SIGN_IN_OFF)
		return !is_listed(always_open, route);
	if (c->sign_in == CONF_SIGN_IN_REQUIRED)
		return !is_listed(always_open, route) &&
		       !is_exempt(c->anonymous_access, route);
	return c->permissions == CONF_PERMISSIONS_KURRENTDB &&
	       has_listed_prefix(closed_by_kurrentdb, route);
}

/* A browser sends no credentials with OPTIONS, and no handler runs for it. */
bool
anonymous_check(struct request *r, const char *route)
{
	if (identity_is_signed_in(r->who) ||
	    !needs_sign_in(r->server->conf, route) ||
	    slice_is(request_header(r, HEADER_METHOD), "OPTIONS"))
		return true;
	if (r->server->conf->sign_in == CONF_SIGN_IN_OFF)
		return fail_because(r, ERR_DENIED,
		    "An insecure node does not serve pages of other sites. If "
		    "this host name is the node's own, add it to \"hosts\".");
	if (!is_listed(refused_by_message, route))
		return fail_because(
		    r, ERR_DENIED, "This node requires you to sign in.");
	identity_free(&r->who);
	r->who = identity_keep(identity_barred());
	return true;
}
