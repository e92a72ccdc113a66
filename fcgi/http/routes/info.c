/*
 * info - /ping, /info, the node's options, and /openapi.json.
 *
 * /openapi.json is fcgi/openapi.json, compiled in so that it is there behind
 * any web server.  The web UI is static files below /web/, which that server
 * has; / and /web lead there.
 */
#include "config.h"

#include <ctype.h>

#include "fcgi/http/caching.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/media.h"
#include "fcgi/http/response.h"
#include "fcgi/http/routes/oauth.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/members.h"
#include "fcgi/service/node_info.h"
#include "fcgi/service/operations.h"
#include "fcgi/service/sidecar.h"
#include "lib/array_size.h"
#include "lib/config/conf.h"
#include "lib/config/tls.h"
#include "lib/files/data_folder.h"
#include "lib/identity.h"
#include "lib/net/address.h"

#define PING_TEXT "Ping request successfully handled"
#define PING_ID   177 /* a counter of the reference */

static void
ping(struct request *r)
{
	struct json_out o = {.buf = &r->reply.body};

	if (r->http->wanted.type == MEDIA_TEXT) {
		buf_add_str(&r->reply.body, "Text: " PING_TEXT);
		return;
	}
	if (media_is_xml(r->http->wanted.type)) {
		buf_add_str(&r->reply.body,
		    "<TextMessage><Text>" PING_TEXT "</Text></TextMessage>");
		return;
	}
	json_out_open(&o, '{');
	json_out_int_member(&o, "msgTypeId", PING_ID);
	json_out_string_member(&o, "text", slice_str(PING_TEXT));
	json_out_close(&o, '}');
}

/* Event Store 4 has no read-only replicas. */
static void
add_state(struct json_out *o, const struct server *s)
{
	enum conf_state_names names = s->conf->state_names;
	enum member_state state = node_info_state(s);
	const char *p;

	if (state == MEMBER_READ_ONLY && names == CONF_STATES_MASTER)
		state = MEMBER_REPLICA;
	json_out_name(o, "state");
	buf_add_char(o->buf, '"');
	for (p = node_info_state_name(state, names); *p != '\0'; p++)
		buf_add_char(o->buf, (char)tolower((unsigned char)*p));
	buf_add_char(o->buf, '"');
}

/* The built-in projections cannot be turned off. */
static void
add_kurrentdb_members(struct json_out *o, const struct server *s)
{
	const struct conf *c = s->conf;
	bool has_accounts = c->sign_in != CONF_SIGN_IN_OFF;

	json_out_string_member(
	    o, "dbVersion", slice_str(NODE_KURRENTDB_VERSION));
	json_out_open_member(o, "features", '{');
	json_out_bool_member(o, "projections", true);
	json_out_bool_member(o, "userManagement", has_accounts && c->passwords);
	json_out_bool_member(o, "atomPub", !conf_disables_route(c, "/streams"));
	json_out_close(o, '}');
	json_out_open_member(o, "authentication", '{');
	if (has_accounts && !c->passwords && s->tokens != NULL) {
		json_out_string_member(o, "type", slice_str("oauth"));
		json_out_open_member(o, "properties", '{');
		oauth_print_properties(o, s, 0);
		json_out_close(o, '}');
	} else {
		json_out_string_member(o, "type",
		    slice_str(has_accounts ? "internal" : "insecure"));
		json_out_open_member(o, "properties", '[');
		json_out_close(o, ']');
	}
	json_out_close(o, '}');
}

static void
add_own_members(struct json_out *o, const struct conf_cluster *cluster)
{
	json_out_string_member(o, "rillVersion", slice_str(PACKAGE_VERSION));
	if (cluster != NULL)
		json_out_string_member(o, "replication",
		    slice_str(cluster->nodes[cluster->self].listen));
}

/*
 * It is JSON whatever type was asked for, as in the reference.  Its clients
 * that ask for text may compare all of it, so they get no newer members.
 */
static void
info(struct request *r)
{
	const struct conf *c = r->server->conf;
	struct json_out o = {.buf = &r->reply.body};

	json_out_open(&o, '{');
	json_out_string_member(
	    &o, "esVersion", slice_str(node_info_version(c->state_names)));
	add_state(&o, r->server);
	/* The reference's own projections write what are indexes here. */
	json_out_string_member(&o, "projectionsMode",
	    slice_str(sidecar_is_running(c->data, DATA_PROJECTOR_SOCKET)
			  ? "All"
			  : "System"));
	if (r->http->wanted.type == MEDIA_JSON ||
	    c->state_names == CONF_STATES_LEADER) {
		add_own_members(&o, c->cluster);
		add_kurrentdb_members(&o, r->server);
	}
	json_out_close(&o, '}');
}

static const char *const durabilities[] = {"disk", "os", NULL};
static const char *const sign_ins[] = {"optional", "required", "off", NULL};
static const char *const rule_sets[] = {"rill", "kurrentdb", NULL};
static const char *const policy_types[] = {"auto", "acl", "streampolicy", NULL};
static const char *const readers[] = {"all", "ops", NULL};
static const char *const anonymous[] = {
    "none", "streams", "endpoints", "both", NULL};
static const char *const state_names[] = {"master", "leader", NULL};
static const char *const compressions[] = {
    "auto", "off", "fastest", "optimal", "smallest", NULL};
static const char *const dashboards[] = {
    "kurrentdb", "eventstore", "both", "off", NULL};

enum kind {
	TEXT,
	NUMBER,
	BYTES,
	FLAG,
	ADDRESSES,
	NAMES,
	HOSTS,
	ROUTES,
	NODES,
	WORD,
	READERS,
	ISSUERS,
	TLS
};

/*
 * What rill.json says, for /info/options, in the order in which it is told.
 * There is no secret among them.
 */
static const struct option {
	const char *name, *group, *text;
	enum kind kind;
	size_t at; /* in struct conf, but for HOSTS, NODES, READERS and TLS */
	const char *const *choices;
} options[] = {
#define OPTION(name, kind, group, text)                                     \
	{                                                                   \
#name, group, text, kind, offsetof(struct conf, name), NULL \
	}
    OPTION(data, TEXT, "store", "The data folder."),
    OPTION(cache_mb, NUMBER, "store",
	"Size of the Berkeley DB cache, in MiB; 0 means automatic."),
    OPTION(scavenge_hours, NUMBER, "store",
	"Hours between scavenges, which remove hidden events; 0: only on "
	"request."),
    OPTION(purge_hours, NUMBER, "store",
	"Hours between purges, which overwrite removed and erased data; 0: "
	"only on request."),
    OPTION(auto_scavenge, FLAG, "store",
	"Whether /auto-scavenge can schedule scavenges."),
    OPTION(log_event_data, FLAG, "store",
	"Whether the log may hold values from events."),
    OPTION(backup_log_mb, NUMBER, "store",
	"Log kept for incremental backups, in MiB."),
    OPTION(backup_folder, TEXT, "store",
	"Folder for backups requested over HTTP."),
    OPTION(backup_url, TEXT, "store",
	"Folder or S3 bucket of the continuous backup."),
    OPTION(backup_key_file, TEXT, "store",
	"File with the key that encrypts that backup."),
    OPTION(
	backup_days, NUMBER, "store", "Days of history that can be restored."),
    OPTION(backup_journal_mb, NUMBER, "store",
	"Commits kept while the bucket is unreachable, in MiB."),
    OPTION(backup_restore, FLAG, "store",
	"Whether an empty node restores itself from the backup."),
    OPTION(local_segments_mb, NUMBER, "store",
	"Closed segments kept on the disk, in MiB; 0: all."),
    {"durability", "store",
	"Whether an append is acknowledged once it is on disk or once the "
	"operating system has it.",
	WORD, offsetof(struct conf, durability), durabilities},
    OPTION(url, TEXT, "http", "The URL at which clients reach this node."),
    OPTION(hosts, HOSTS, "http", "Host names this node accepts; empty: any."),
    OPTION(threads, NUMBER, "http",
	"Requests that a worker process handles at a time."),
    OPTION(max_queued, NUMBER, "http",
	"Maximum requests waiting for a thread, per worker."),
    OPTION(max_waiting, NUMBER, "http", "Maximum long polls per worker."),
    OPTION(max_feeds, NUMBER, "http", "Maximum live feeds per worker."),
    OPTION(max_unsent_mb, NUMBER, "http",
	"Memory for output that clients have not taken yet, per worker, in "
	"MiB."),
    OPTION(stall_seconds, NUMBER, "http",
	"How long a client may take nothing while that memory is short."),
    OPTION(
	max_event_bytes, BYTES, "http", "Maximum size of an event, in bytes."),
    OPTION(max_body_bytes, BYTES, "http",
	"Maximum size of a request body, in bytes."),
    OPTION(max_append_bytes, BYTES, "http",
	"Maximum size of an append by gRPC or TCP, in bytes."),
    OPTION(max_input_mb, NUMBER, "http",
	"Memory for requests that a worker holds, in MiB."),
    OPTION(strict_leader, FLAG, "http",
	"Whether replicas send gRPC clients to the master as KurrentDB does."),
    OPTION(strict_schemas, FLAG, "http",
	"Whether records must follow KurrentDB's rules for schemas."),
    OPTION(kurrentdb_accounts, FLAG, "access",
	"Whether a new store gets the account ops, and case-sensitive names."),
    OPTION(strict_url, FLAG, "http",
	"Whether gossip names each node's url, however the client came."),
    {"state_names", "http", "What /info and /gossip call the roles of nodes.",
	WORD, offsetof(struct conf, state_names), state_names},
    OPTION(http_cache_seconds, NUMBER, "http",
	"The longest time for which HTTP caches may keep events."),
    {"dashboard_metrics", "http",
	"The prefix of the metrics for Kurrent's dashboards.", WORD,
	offsetof(struct conf, dashboard_metrics), dashboards},
    OPTION(disabled_routes, ROUTES, "http", "HTTP routes that return 404."),
    OPTION(kurrentdb_limits, FLAG, "http",
	"Whether size limits apply only where they do in KurrentDB."),
    OPTION(anonymous_gossip, FLAG, "access",
	"Whether gossip is open although sign-in is required."),
    OPTION(stats_stream_seconds, NUMBER, "store",
	"Seconds between events in the stream of statistics; 0: none."),
    OPTION(scavenge_history_days, NUMBER, "store",
	"Days for which the record of a scavenge is kept."),
    OPTION(tls, TLS, "http", "The node's certificate file; empty: no TLS."),
    {"grpc_compression", "http", "Whether gRPC responses are compressed.", WORD,
	offsetof(struct conf, grpc_compression), compressions},
    OPTION(tcp_port, NUMBER, "tcp", "TCP port advertised to clients; 0: none."),
    OPTION(secure_tcp_port, NUMBER, "tcp",
	"TCP port with TLS advertised to clients; 0: none."),
    OPTION(password_cost, NUMBER, "access",
	"Cost of password hashing; see crypt(5)."),
    OPTION(trusted_auth, ADDRESSES, "access",
	"Addresses whose ES-TrustedAuth header is trusted."),
    OPTION(trusted_proxies, ADDRESSES, "access",
	"Addresses whose X-Forwarded-For header is trusted."),
    OPTION(trusted_web_servers, NAMES, "access",
	"Users and addresses that may report a client's address."),
    OPTION(trusted_gateways, NAMES, "access",
	"Users and addresses that may also sign clients in."),
    OPTION(connector_hosts, NAMES, "access",
	"Hosts that connectors may reach, if it is set."),
    OPTION(connector_key_file, TEXT, "access",
	"File with the key that encrypts connectors' secrets."),
    {"sign_in", "access", "Whether callers must sign in.", WORD,
	offsetof(struct conf, sign_in), sign_ins},
    {"anonymous_access", "access",
	"What needs no account although sign-in is required.", WORD,
	offsetof(struct conf, anonymous_access), anonymous},
    {"permissions", "access",
	"Whose rules apply to $all, and to anonymous use of groups and "
	"projections.",
	WORD, offsetof(struct conf, permissions), rule_sets},
    OPTION(issuers, ISSUERS, "access", "Whose bearer tokens are accepted."),
    OPTION(passwords, FLAG, "access", "Whether passwords sign accounts in."),
    OPTION(
	audit, FLAG, "access", "Whether changes are recorded in $audit-log."),
    {"default_policy_type", "access",
	"Whether ACLs or stream policies apply until an event chooses.", WORD,
	offsetof(struct conf, default_policy_type), policy_types},
    {"stats", "access", "Who can read the statistics.", READERS, 0, readers},
    OPTION(cluster, NODES, "cluster",
	"The nodes of the cluster; empty for a single node."),
};

static void
add_to_list(struct buf *b, const char *item)
{
	if (b->n > 0)
		buf_add_char(b, ',');
	buf_add_str(b, item);
}

static void
add_addresses(struct buf *b, const struct address_list *all)
{
	char item[ADDRESS_TEXT_SIZE];
	size_t i;

	for (i = 0; i < all->n; i++) {
		address_print(item, &all->items[i]);
		add_to_list(b, item);
	}
}

static void
add_names(struct buf *b, const struct conf_names *names)
{
	size_t i;

	for (i = 0; i < names->n; i++)
		add_to_list(b, names->items[i]);
}

static void
add_nodes(struct buf *b, const struct request *r)
{
	struct member members[MEMBERS_MAX];
	size_t i, n;

	if (members_find(r, members, &n) != ERR_OK) {
		buf_fail(b);
		return;
	}
	for (i = 0; i < n; i++) {
		if (i > 0)
			buf_add_char(b, ',');
		buf_add_slice(b, members[i].listen);
	}
}

static void
add_value(struct buf *b, const struct option *o, const struct request *r)
{
	const struct conf *c = r->server->conf;
	const void *p = (const char *)c + o->at;
	const char *text;
	size_t i;

	switch (o->kind) {
	case TEXT:
		text = *(const char *const *)p;
		buf_add_str(b, text == NULL ? "" : text);
		break;
	case NUMBER:
		buf_add_int(b, *(const unsigned *)p);
		break;
	case BYTES:
		buf_add_int(b, (int64_t)((const size_t *)p)[0]);
		break;
	case FLAG:
		buf_add_str(b, *(const bool *)p ? "true" : "false");
		break;
	case ADDRESSES:
		add_addresses(b, p);
		break;
	case NAMES:
		add_names(b, p);
		break;
	case HOSTS:
		add_names(b, &(struct conf_names){c->hosts, c->nhosts});
		break;
	case ROUTES:
		add_names(b, &(struct conf_names){
				 c->disabled_routes, c->ndisabled_routes});
		break;
	case NODES:
		add_nodes(b, r);
		break;
	case WORD:
		buf_add_str(b, o->choices[*(const unsigned *)p]);
		break;
	case TLS:
		buf_add_str(b, c->tls == NULL ? "" : c->tls->certificate_file);
		break;
	case ISSUERS:
		for (i = 0; i < c->issuers.n; i++)
			add_to_list(b, c->issuers.items[i].issuer);
		break;
	case READERS:
		buf_add_str(b, readers[!c->stats_public]);
		break;
	}
}

static void
print_option(
    struct json_out *out, const struct option *o, const struct request *r)
{
	const char *const *choice = o->choices;
	struct buf value = {0};

	add_value(&value, o, r);
	json_out_open_item(out, '{');
	json_out_string_member(out, "name", slice_str(o->name));
	json_out_string_member(out, "description", slice_str(o->text));
	json_out_string_member(out, "group", slice_str(o->group));
	json_out_string_member(out, "value", buf_slice(&value));
	buf_fini_part(&value, out->buf);
	if (choice != NULL) {
		json_out_open_member(out, "possibleValues", '[');
		for (; *choice != NULL; choice++) {
			json_out_item(out);
			json_out_string(out, slice_str(*choice));
		}
		json_out_close(out, ']');
	}
	json_out_close(out, '}');
}

static bool
may_read_options(struct request *r)
{
	if (r->server->conf->permissions == CONF_PERMISSIONS_KURRENTDB)
		return operations_check_right(r);
	return identity_is_admin(r->who) ||
	       fail_because(
		   r, ERR_DENIED, "Only members of $admins can read this.");
}

/*
 * In the reference's form, with possibleValues where there are few.  It is JSON
 * whatever type was asked for, as above.
 */
static void
show_options(struct request *r)
{
	struct json_out out = {.buf = &r->reply.body};
	size_t i;

	if (!may_read_options(r))
		return;
	caching_never(r);
	json_out_open(&out, '[');
	for (i = 0; i < ARRAY_SIZE(options); i++)
		print_option(&out, &options[i], r);
	json_out_close(&out, ']');
}

/* The reference names here what may be left out. */
static void
subsystems(struct request *r)
{
	bool projects =
	    sidecar_is_running(r->server->conf->data, DATA_PROJECTOR_SOCKET);

	buf_add_str(&r->reply.body, projects ? "[\"Projections\"]" : "[]");
}

static void
openapi(struct request *r)
{
	static const char document[] = {
#include "fcgi/openapi.inc"
	};

	r->http->content_type = "application/json; charset=utf-8";
	buf_add(&r->reply.body, document, sizeof(document));
}

static void
lead_to_web_ui(struct request *r)
{
	struct buf *h = &r->reply.headers;

	http_set_status(r, 302, "Found");
	buf_add_str(h, "Location: ");
	buf_add_slice(h, buf_slice(&r->base));
	buf_add_str(h, "/web/index.html\r\n");
	r->http->content_type = "text/plain; charset=utf-8";
	buf_add_str(&r->reply.body, "Moved");
}

const struct resource http_info_routes[] = {
    {"/ping", "GET, OPTIONS", {GET(&media_info, ping)}},
    {"/info", "GET, OPTIONS", {GET(&media_info, info)}},
    {"/info/options", "GET, OPTIONS", {GET(&media_info, show_options)}},
    {"/sys/subsystems", "GET, OPTIONS", {GET(&media_json, subsystems)}},
    {"/openapi.json", "GET, OPTIONS", {GET(NULL, openapi)}},
    {"/", "GET, OPTIONS", {GET(NULL, lead_to_web_ui)}},
    {"/web", "GET, OPTIONS", {GET(NULL, lead_to_web_ui)}},
    {.path = NULL},
};
