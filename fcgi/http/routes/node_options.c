/*
 * node_options - /info/options: the settings in force, and where each is from.
 */
#include "config.h"

#include <libgen.h>
#include <stdlib.h>

#include "fcgi/http/caching.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/media.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/members.h"
#include "fcgi/service/operations.h"
#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/config/conf.h"
#include "lib/config/tls.h"
#include "lib/files/data_folder.h"
#include "lib/identity.h"
#include "lib/json/object.h"
#include "lib/json/string.h"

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
static const char *const log_formats[] = {"text", "json", NULL};
static const char *const intervals[] = {
    "never", "year", "month", "day", "hour", "minute", NULL};
static const char *const otlp_protocols[] = {"http/protobuf", "grpc", NULL};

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
    {"log_level", "log", "The lowest level that is logged.", WORD,
	offsetof(struct conf, log_level), log_level_names},
    {"log_format", "log", "The format of the log on standard error.", WORD,
	offsetof(struct conf, log_format), log_formats},
    OPTION(log_requests, FLAG, "log", "Whether every request is logged."),
    OPTION(log_folder, TEXT, "log", "Folder for log files; empty: none."),
    {"log_file_interval", "log", "How often a new log file begins.", WORD,
	offsetof(struct conf, log_file_interval), intervals},
    OPTION(log_file_bytes, BYTES, "log", "Size at which a log file is full."),
    OPTION(log_file_count, NUMBER, "log", "How many log files are kept."),
    OPTION(otlp_endpoint, TEXT, "otlp",
	"The OpenTelemetry collector; empty: none."),
    {"otlp_protocol", "otlp", "The protocol that it speaks.", WORD,
	offsetof(struct conf, otlp_protocol), otlp_protocols},
    OPTION(otlp_seconds, NUMBER, "otlp",
	"Seconds between exports of metrics; 0: none."),
    OPTION(otlp_traces, FLAG, "otlp", "Whether traced requests get a span."),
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

/* See launcher/settings/sources.h.  NULL: rill did not start this worker. */
static json_t *
read_sources(const struct conf *c)
{
	char *folder, *path;
	json_t *sources;

	if (c->path == NULL || getenv(CONF_LAUNCHED) == NULL)
		return NULL;
	folder = xstrdup(c->path);
	path = xasprintf("%s/" DATA_RUN_SOURCES, dirname(folder));
	sources = json_load_file(path, 0, NULL);
	free(path);
	free(folder);
	return sources;
}

static const char *
find_source(const struct conf *c, const char *key, const json_t *sources)
{
	const struct json_value profile = {
	    JSON_KIND_OBJECT, slice_str(CONF_KURRENTDB_DEFAULTS)};
	const json_t *noted = json_object_get(sources, key);

	if (conf_is_given(c, key))
		return noted != NULL ? object_text(noted, "source") : c->path;
	if (c->profile == CONF_PROFILE_KURRENTDB &&
	    json_member(profile, key).kind != JSON_KIND_NULL)
		return "profile";
	return "default";
}

/* Many of KurrentDB's settings have no key in rill.json. */
static void
print_kurrentdbs(struct json_out *out, const char *name, const json_t *noted)
{
	if (json_object_get(noted, "value") == NULL)
		return;
	json_out_open_item(out, '{');
	json_out_string_member(out, "name", slice_str(name));
	json_out_string_member(
	    out, "description", slice_str("A setting of KurrentDB."));
	json_out_string_member(out, "group", slice_str("kurrentdb"));
	json_out_string_member(
	    out, "value", slice_str(object_text(noted, "value")));
	json_out_string_member(out, "configurationSource",
	    slice_str(object_text(noted, "source")));
	json_out_close(out, '}');
}

static void
print_option(struct json_out *out, const struct option *o,
    const struct request *r, const json_t *sources)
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
	json_out_string_member(out, "configurationSource",
	    slice_str(find_source(r->server->conf, o->name, sources)));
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
 * whatever type was asked for.
 */
static void
show_options(struct request *r)
{
	struct json_out out = {.buf = &r->reply.body};
	json_t *sources, *noted;
	const char *name;
	size_t i;

	if (!may_read_options(r))
		return;
	caching_never(r);
	sources = read_sources(r->server->conf);
	json_out_open(&out, '[');
	for (i = 0; i < ARRAY_SIZE(options); i++)
		print_option(&out, &options[i], r, sources);
	json_object_foreach(sources, name, noted) {
		print_kurrentdbs(&out, name, noted);
	}
	json_decref(sources);
	json_out_close(&out, ']');
}

const struct resource http_options_routes[] = {
    {"/info/options", CALLERS_ENDPOINTS, "GET, OPTIONS",
	{GET(&media_info, show_options)}},
    {.path = NULL},
};
