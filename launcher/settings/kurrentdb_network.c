#include "config.h"

#include <limits.h>
#include <sys/param.h>

#include "launcher/arena.h"
#include "launcher/console.h"
#include "launcher/network.h"
#include "launcher/plan.h"
#include "launcher/settings/env_overrides.h"
#include "launcher/settings/kurrentdb_network.h"
#include "lib/config/cluster.h"
#include "lib/config/text.h"

/* KurrentDB's defaults. */
#define REPLICATION_PORT         1112
#define V5_GOSSIP_PORT           2112
#define KEEP_ALIVE_MS            10000
#define TCP_INTERVAL_MS          2000
#define TCP_TIMEOUT_MS           1000
#define REPLICATION_HEARTBEAT_MS 700

/* Raft notices even a crash only by silence, so a long wait is an outage. */
#define MIN_HEARTBEAT_MS 100
#define MAX_HEARTBEAT_MS 2500

#define MAX_CONNECTIONS 999999999 /* the gateway's limit */

static const char *
bind_address(const struct overrides *o, const char *name, const char *otherwise)
{
	const char *address =
	    network_resolve(overrides_text(o, name, otherwise));

	if (address == NULL)
		overrides_refuse(o, name, "expected an IP address");
	if (overrides_get(o, name) != NULL && network_try_bind(address, 0) != 0)
		overrides_refuse(o, name, "this machine has no such address");
	return address;
}

static const char *
advertised_host(
    const struct overrides *o, const char *name, const char *otherwise)
{
	const char *host = overrides_text(o, name, NULL);

	if (host != NULL && !conf_is_address(network_join(host, 1)))
		overrides_refuse(o, name,
		    "expected a host name or an IP address, without a port");
	return host != NULL && !network_is_wildcard(host) ? host : otherwise;
}

static json_t *
list_seeds(const struct overrides *o)
{
	struct slice item,
	    rest = slice_str(overrides_text(o, "GossipSeed", ""));
	json_t *seeds = json_array();
	const char *seed;

	while (rest.n > 0) {
		if ((item = slice_trim(slice_take(&rest, ','))).n == 0)
			continue;
		seed = arena_printf("%.*s", (int)item.n, item.p);
		if (!conf_is_address(seed))
			overrides_refuse(o, "GossipSeed",
			    "expected HOST:PORT, with commas between several");
		json_array_append_new(seeds, json_string(seed));
	}
	return seeds;
}

static json_t *
choose_seeds(const struct overrides *o)
{
	const char *name = advertised_host(o, "ClusterDns", NULL);
	int port = overrides_number(o, "ClusterGossipPort",
	    overrides_are_v5(o) ? V5_GOSSIP_PORT : PLAN_HTTP_PORT);

	if (name != NULL && overrides_bool(o, "DiscoverViaDns", true))
		return json_pack("[s]", network_join(name, port));
	if (overrides_get(o, "GossipSeed") == NULL)
		overrides_refuse(o, "ClusterSize",
		    "a cluster needs GossipSeed, or ClusterDns with "
		    "DiscoverViaDns");
	return list_seeds(o);
}

/* Whoever is admitted as a node can read and write everything. */
static void
secure_cluster(struct plan *p, const struct overrides *o, json_t *cluster)
{
	const char *name =
	    overrides_text(o, "CertificateReservedNodeCommonName", NULL);

	if (plan_has_tls(p)) {
		json_object_set_new(cluster, "use_tls", json_true());
		if (overrides_bool(o, "DisableClientAuthEkuValidation", false))
			json_object_set_new(
			    cluster, "client_auth_optional", json_true());
		if (name != NULL)
			json_object_set_new(
			    cluster, "common_name", json_string(name));
		return;
	}
	p->cluster_secret = overrides_text(o, "ClusterSecret", NULL);
	if (p->cluster_secret == NULL && plan_sets(p, "sign_in", "required"))
		overrides_refuse(o, "ClusterSize",
		    "the nodes of a secure cluster need CertificateFile or "
		    "ClusterSecret");
}

/* The election timeout is twice heartbeat_ms. */
static void
apply_replication_heartbeat(const struct overrides *o, json_t *cluster)
{
	const char *interval = "ReplicationHeartbeatInterval";
	const char *timeout = "ReplicationHeartbeatTimeout";
	int ms = overrides_number(o, interval, REPLICATION_HEARTBEAT_MS) / 2 +
		 overrides_number(o, timeout, REPLICATION_HEARTBEAT_MS) / 2;

	if (overrides_get(o, interval) == NULL &&
	    overrides_get(o, timeout) == NULL)
		return;
	ms = MAX(MIN_HEARTBEAT_MS, MIN(ms, MAX_HEARTBEAT_MS));
	json_object_set_new(cluster, "heartbeat_ms", json_integer(ms));
	console_print("a leader that is silent for %d ms is replaced", 2 * ms);
}

/* A write has no separate phases here, so the longest of the three counts. */
static void
apply_write_timeout(const struct overrides *o, json_t *cluster)
{
	static const char *const names[] = {
	    "WriteTimeoutMs", "PrepareTimeoutMs", "CommitTimeoutMs", NULL};
	int i, ms = 0;

	for (i = 0; names[i] != NULL; i++)
		ms = MAX(ms, overrides_number(o, names[i], 0));
	if (ms > 0)
		json_object_set_new(cluster, "write_timeout_ms",
		    json_integer(MIN(ms, CONF_MAX_WRITE_TIMEOUT_MS)));
}

static void
apply_dead_member_removal(const struct overrides *o, json_t *cluster)
{
	int seconds = overrides_number(o, "DeadMemberRemovalPeriodSec", -1);

	if (seconds >= 0)
		json_object_set_new(cluster, "gossip_expiry_seconds",
		    json_integer(MAX(seconds, 1)));
}

static void
apply_cluster(struct plan *p, const struct overrides *o, int size)
{
	const char *bind = bind_address(o, "ReplicationIp", p->listen);
	const char *host = advertised_host(o, "ReplicationHostAdvertiseAs",
	    network_is_wildcard(bind) ? network_own_address() : bind);
	int port = overrides_number(o, "ReplicationPort", REPLICATION_PORT);
	int advertised =
	    overrides_number(o, "ReplicationTcpPortAdvertiseAs", port);
	json_t *cluster = json_pack("{ss ss so si sb si}", "listen",
	    network_join(host, advertised), "bind", network_join(bind, port),
	    "gossip_seeds", choose_seeds(o), "size", size, "votes",
	    !overrides_bool(o, "ReadOnlyReplica", false), "priority",
	    overrides_number(o, "NodePriority", 0));

	if (overrides_bool(o, "UnsafeAllowSurplusNodes", overrides_are_v5(o)))
		json_object_set_new(cluster, "admits_surplus", json_true());
	apply_replication_heartbeat(o, cluster);
	apply_write_timeout(o, cluster);
	apply_dead_member_removal(o, cluster);
	secure_cluster(p, o, cluster);
	plan_require(p, "cluster", cluster);
	if (overrides_are_v5(o) || overrides_get(o, "IntHttpPort") != NULL)
		p->gossip_port =
		    overrides_number(o, "IntHttpPort", V5_GOSSIP_PORT);
}

/* A node that was meant for a cluster must not take writes on its own. */
static void
check_lone_node(const struct overrides *o)
{
	json_t *seeds = list_seeds(o);
	size_t n = json_array_size(seeds);
	const struct override *internal = overrides_get(o, "IntHttpPort");

	json_decref(seeds);
	if (n > 1)
		overrides_refuse(o, "GossipSeed",
		    "several seeds need a ClusterSize above 1");
	if (overrides_bool(o, "ReadOnlyReplica", false))
		overrides_refuse(
		    o, "ReadOnlyReplica", "this needs a ClusterSize above 1");
	if (internal != NULL)
		console_warn("WARNING: %s has no effect on a single node; send "
			     "requests to the port for clients",
		    internal->label);
}

/* A lone node that advertises nothing replies with the request's address. */
static void
apply_url(struct plan *p, const struct overrides *o, bool is_cluster)
{
	const char *host = advertised_host(o, "AdvertiseHostToClientAs",
	    advertised_host(o, "NodeHostAdvertiseAs", NULL));
	int port = overrides_number(o, "AdvertiseNodePortToClientAs",
	    overrides_number(o, "NodePortAdvertiseAs", 0));

	if (host == NULL && port == 0 &&
	    (!is_cluster || json_object_get(p->settings, "url") != NULL))
		return;
	if (port == 0 && p->port == 0)
		console_die("an advertised address needs a known port, so "
			    "--port cannot be 0");
	if (host == NULL)
		host = is_cluster && network_is_wildcard(p->listen)
			   ? network_own_address()
			   : p->local;
	plan_require(p, "url",
	    json_string(plan_url(p, host, port != 0 ? port : p->port)));
	plan_default(p, "strict_url", json_true());
}

/* Unless requested, the TCP protocol gives way to other uses of its port. */
static void
apply_tcp(struct plan *p, const struct overrides *o, bool is_cluster)
{
	int port = overrides_number(o, "NodeTcpPort", PLAN_TCP_PORT);
	int advertised = overrides_number(o, "AdvertiseTcpPortToClientAs", 0);
	const char *option = arena_printf("%d", port);
	bool is_asked =
	    overrides_bool(o, "EnableExternalTcp", overrides_are_v5(o));
	bool is_taken =
	    port == p->port || network_try_bind(p->listen, port) != 0 ||
	    (is_cluster && port == overrides_number(o, "ReplicationPort", 0));

	if (overrides_get(o, "NodeTcpPort") != NULL ||
	    (is_asked && *p->tcp.option == '\0'))
		p->tcp.option = option;
	if (!overrides_bool(o, "EnableExternalTcp", true) ||
	    (!is_asked && is_taken &&
		(*p->tcp.option == '\0' || strcmp(p->tcp.option, option) == 0)))
		p->tcp.option = "off";
	p->tcp.is_plain = overrides_bool(o, "DisableExternalTcpTls", false);
	if (advertised != 0)
		plan_default(p,
		    plan_has_tls(p) && !p->tcp.is_plain ? "secure_tcp_port"
							: "tcp_port",
		    json_integer(advertised));
}

/* To .NET, a negative time means never. */
static json_t *
in_seconds(const struct overrides *o, const char *name, int default_ms)
{
	int ms = overrides_number(o, name, default_ms);

	if (ms <= 0)
		ms = ms < 0 ? INT_MAX : default_ms;
	return json_sprintf("%d.%03d", ms / 1000, ms % 1000);
}

/* A TCP port that KurrentDB would not have opened keeps Rill's heartbeats. */
static bool
has_kurrentdbs_heartbeats(const struct overrides *o)
{
	return overrides_bool(o, "EnableExternalTcp", overrides_are_v5(o)) ||
	       overrides_get(o, "NodeHeartbeatInterval") != NULL ||
	       overrides_get(o, "NodeHeartbeatTimeout") != NULL;
}

static void
apply_connections(struct plan *p, const struct overrides *o)
{
	int max =
	    overrides_number(o, "Kestrel:Limits:MaxConcurrentConnections", 0);
	json_t *options = p->gateway_options = json_object();

	json_object_set_new(options, "--ping-interval",
	    in_seconds(o, "KeepAliveInterval", KEEP_ALIVE_MS));
	json_object_set_new(options, "--ping-timeout",
	    in_seconds(o, "KeepAliveTimeout", KEEP_ALIVE_MS));
	if (has_kurrentdbs_heartbeats(o)) {
		json_object_set_new(options, "--heartbeat-interval",
		    in_seconds(o, "NodeHeartbeatInterval", TCP_INTERVAL_MS));
		json_object_set_new(options, "--heartbeat-timeout",
		    in_seconds(o, "NodeHeartbeatTimeout", TCP_TIMEOUT_MS));
	}
	if (max > 0)
		json_object_set_new(options, "--max-connections",
		    json_sprintf("%d", MIN(max, MAX_CONNECTIONS)));
}

void
kurrentdb_network_apply(struct plan *p, const struct overrides *o)
{
	int size = overrides_number(o, "ClusterSize", 1);

	if (size < 1 || size > CONF_MAX_NODES)
		overrides_refuse(o, "ClusterSize",
		    arena_printf(
			"expected 1 to %d voting nodes", CONF_MAX_NODES));
	/* First, since replication does not follow NodeIp. */
	if (size > 1)
		apply_cluster(p, o, size);
	else
		check_lone_node(o);
	p->listen = bind_address(o, "NodeIp", p->listen);
	p->local = network_is_wildcard(p->listen) ? "127.0.0.1" : p->listen;
	p->port = overrides_number(o, "NodePort", p->port);
	apply_url(p, o, size > 1);
	apply_tcp(p, o, size > 1);
	apply_connections(p, o);
}
