#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "lib/config/settings.h"
#include "lib/config/text.h"
#include "lib/config/tls.h"
#include "lib/json/json.h"
#include "lib/net/egress.h"

#define MIB    1048576
#define A_YEAR 31536000 /* seconds */

#define MUST_PEERS \
	"an array of at most 100 users or IP addresses, as in [\"www-data\"]"

#define KEY(in, key) \
	.name = #key, .field = offsetof(struct conf, key), .group = in
#define JSON_OF(number) QUOTE(number)
#define QUOTE(text)     #text

static bool
is_route_prefix(const char *text)
{
	return text[0] == '/' && text[strlen(text) - 1] != '/';
}

static bool
is_backup_url(const char *text)
{
	if (slice_starts(slice_str(text), "s3://"))
		return strchr(text, '@') == NULL;
	return slice_starts(slice_str(text), "file:///") ||
	       strstr(text, ":/") == NULL;
}

static bool
read_location(void *field, const struct conf_member *m, struct json_value v)
{
	const size_t scheme = strlen("file://");
	char **text = field;

	if (!conf_read_text(text, m, v))
		return false;
	if (slice_starts(slice_str(*text), "file://"))
		memmove(*text, *text + scheme, strlen(*text + scheme) + 1);
	return true;
}

/* A path, or the URL of a bucket. */
static const struct conf_type location = {
    .must = "the path of a folder, or s3://BUCKET/PREFIX without credentials",
    .read = read_location,
    .print = conf_print_text,
    .fini = conf_fini_text};

static bool
read_addresses(void *field, const struct conf_member *m, struct json_value v)
{
	struct address_list *list = field;
	struct conf_names texts = {NULL, 0};
	bool fits = conf_read_names(&texts, m, v);

	list->items = xcalloc((size_t)m->max, sizeof(*list->items));
	for (; fits && list->n < texts.n; list->n++)
		fits = address_parse(
		    &list->items[list->n], slice_str(texts.items[list->n]));
	conf_fini_names(&texts);
	return fits;
}

static void
print_addresses(struct buf *b, const void *field, const struct conf_member *m)
{
	const struct address_list *list = field;
	char text[ADDRESS_TEXT_SIZE];
	size_t i;

	(void)m;
	for (i = 0; i < list->n; i++) {
		address_print(text, &list->items[i]);
		buf_printf(b, "%s%s", i > 0 ? "," : "", text);
	}
}

static void
fini_addresses(void *field)
{
	free(((struct address_list *)field)->items);
}

static const struct conf_type addresses = {
    .must = "an array of at most 100 IP addresses, as in [\"127.0.0.1\"]",
    .read = read_addresses,
    .print = print_addresses,
    .fini = fini_addresses};

/* No row holds a secret: /info/options shows every value. */
const struct conf_member conf_settings[] = {
    {KEY("store", data), CONF_PATH, .must = CONF_MUST_FOLDER,
	.kurrentdb_names = "Db MemDb",
	.help = "The data folder. It must be on a local disk, and cannot be "
		"shared with another node. Required."},
    {KEY("store", copy), CONF_FLAG, .initial = "false",
	.help = "Whether the store is a copy, which writes nothing to the "
		"outside. It reads from `backup_url`, but changes no backup, "
		"runs no connector, and ignores `cluster` and `otlp_endpoint`. "
		"The data folder then stays a copy, whatever this setting "
		"says, until you remove its file `is-copy`."},
    {KEY("store", durability), CONF_WORDS("disk", "os"), .initial = "\"disk\"",
	.kurrentdb_names = "UnsafeDisableFlushToDisk MemDb",
	.help =
	    "Whether an append is acknowledged once it is on disk, or once the "
	    "operating system has it. With `os`, a crash of a program still "
	    "loses nothing, but a crash of the machine can lose acknowledged "
	    "events. In a cluster, `os` applies to the Raft log, on the master "
	    "and on replicas. Acknowledged events can then be lost if a "
	    "machine crashes, and another one fails before it has sent them "
	    "again; a power failure of all nodes is enough."},
    {KEY("store", cache_mb), CONF_NUMBER(4, 65536),
	.help = "The size, in MiB, of the cache that the agent and all workers "
		"share, shown as 0 when Rill chooses it. By default it is a "
		"quarter of the machine's memory, or of the container's limit, "
		"and 1024 at most. Below 512 MiB the share is smaller. The "
		"cache takes memory only as it fills."},
    {KEY("store", scavenge_hours), CONF_NUMBER(0, 8760), .initial = "24",
	.help = "The hours between automatic scavenges, which remove hidden "
		"events. With 0, the agent scavenges only on request. If a "
		"scavenge is overdue when the agent starts, it waits five "
		"minutes first."},
    {KEY("store", purge_hours), CONF_NUMBER(0, 8760), .initial = "0",
	.help = "The hours between automatic purges. A purge overwrites what "
		"scavenged and erased events have left in the files of every "
		"node, and makes the next backup a full one. With 0, only a "
		"scavenge that somebody requests purges. In a cluster, the "
		"master's setting applies."},
    {KEY("store", auto_scavenge), CONF_FLAG, .initial = "true",
	.kurrentdb_names = "AutoScavenge:Enabled",
	.help = "Whether the node serves `/auto-scavenge` and follows its "
		"schedule, which replaces `scavenge_hours`."},
    {KEY("store", scavenge_history_days), CONF_NUMBER(1, CONF_MAX_HISTORY_DAYS),
	.initial = "30", .kurrentdb_names = "ScavengeHistoryMaxAge",
	.help = "For how many days the record of a scavenge is kept. The "
		"stream `$scavenges` keeps the `$maxAge` that it has."},
    {KEY("store", stats_stream_seconds), CONF_NUMBER(0, INT32_MAX),
	.initial = "0",
	.kurrentdb_names = "StatsPeriodSec WriteStatsToDb StatsStorage",
	.help = "How often the node appends its statistics to the stream "
		"`$stats-HOST:PORT`; 0 means never. That stream keeps them for "
		"10 days. Leave it off before a migration, because its events "
		"take up positions."},
    {KEY("store", backup_folder), CONF_PATH, .must = CONF_MUST_FOLDER,
	.is_outside_data = true,
	.help =
	    "The folder for backups that are requested over HTTP or in the web "
	    "UI. `rillctl backup` also uses it when no folder is given. It is "
	    "created if necessary. The agent's user must be able to write to "
	    "it, and the systemd unit must allow that, if necessary with "
	    "`ReadWritePaths=`. Without it, such requests are refused."},
    {KEY("store", backup_log_mb), CONF_NUMBER(0, 1048576), .initial = "0",
	.help = "How much transaction log, in MiB, the agent keeps on disk for "
		"incremental backups. Set it to more than is logged between "
		"two backups, which is about twice the size of the events "
		"written. With 0, an incremental backup is possible only if "
		"very little has been written since the last backup."},
    {KEY("store", backup_url), .type = &location, .fits = is_backup_url,
	.is_outside_data = true, .is_shared = true,
	.help = "The folder or S3 bucket in which the agent keeps a continuous "
		"backup. A bucket's URL takes the parameters `endpoint`, "
		"`region`, `sse` and `kms_key_id`. Credentials come from where "
		"AWS's tools look for them. A "
		"folder needs the same rights as `backup_folder`."},
    {KEY("store", backup_key_file), CONF_PATH, .is_outside_data = true,
	.is_shared = true, .is_key_file = true,
	.help = "A file with the key that encrypts the continuous backup: one "
		"line of at least 32 random characters. Without it, the backup "
		"is not encrypted."},
    {KEY("store", backup_days), CONF_NUMBER(1, 3650), .initial = "7",
	.is_shared = true,
	.help = "How many days back the continuous backup can restore."},
    {KEY("store", backup_interval_s), CONF_NUMBER(1, 3600), .initial = "1",
	.help = "How many seconds the continuous backup collects commits "
		"before it ships them. A lost disk loses up to that much, and "
		"each shipment is one request."},
    {KEY("store", backup_journal_mb), CONF_NUMBER(1, 1048576),
	.initial = "1024",
	.help = "How many MiB of commits a node keeps while they cannot be "
		"shipped. Beyond that, the continuous backup starts over with "
		"a snapshot."},
    {KEY("store", backup_drill_hours), CONF_NUMBER(0, 8760), .initial = "0",
	.help = "The hours between drills, in which this node restores the "
		"continuous backup to a scratch folder and verifies it. A "
		"failed or overdue drill is a problem. With 0, it runs none."},
    {KEY("store", backup_restore), CONF_FLAG, .initial = "true",
	.help =
	    "Whether a node restores itself from the continuous backup when "
	    "its store is empty, or was rolled back. Otherwise an empty one "
	    "serves, and an older one waits for a command."},
    {KEY("store", local_segments_mb), CONF_NUMBER(0, INT32_MAX), .initial = "0",
	.help = "How many MiB of closed segments stay on the disk; 0 means "
		"all. Older ones are then only at `backup_url`, and are "
		"fetched for readers."},

    {KEY("http", url), CONF_TEXT, .fits = conf_is_url,
	.must = CONF_MUST_URL "\"http://127.0.0.1:2113\"",
	.kurrentdb_names =
	    "AdvertiseHostToClientAs NodeHostAdvertiseAs "
	    "AdvertiseNodePortToClientAs NodePortAdvertiseAs NodePort",
	.help = "The node's URL as clients see it. Links start with it when a "
		"request names no usable host. It does not open a port. The "
		"default is `http://127.0.0.1:2113`. It is required in a "
		"cluster with `seeds`."},
    {KEY("http", hosts), CONF_NAMES, .fits = conf_is_host,
	.must = "an array of at most 100 host names without ports, or [\"*\"]",
	.help =
	    "The host names that the node accepts in a request's Host header; "
	    "without any, it accepts all. The host of `url`, localhost and IP "
	    "addresses are always accepted. This blocks web pages that point "
	    "their own domain name at the node (DNS rebinding), which matters "
	    "if you rely on the network alone for access control."},
    {KEY("http", threads), CONF_NUMBER(1, 1024),
	.initial = JSON_OF(CONF_THREADS),
	.help = "How many requests each worker process can read and process at "
		"the same time. Long polls, live feeds and subscriptions hold "
		"no thread while they wait. Up to 8 appends per thread can "
		"wait for the disk without one. A separate pool for gRPC "
		"consumers, BatchAppend calls and writes over TCP has one "
		"thread, plus one for every four of these."},
    {KEY("http", max_queued), CONF_NUMBER(0, 65536), .initial = "1000",
	.help = "How many requests may wait for a free thread in each worker. "
		"Further requests get 503 immediately, and so does one that "
		"has waited for 3 seconds. Each needs a file descriptor. If "
		"the limit on open files is too low, the worker allows fewer "
		"and logs a warning."},
    {KEY("http", max_waiting), CONF_NUMBER(0, 65536), .initial = "1000",
	.help = "How many long polls may wait for events in each worker. "
		"Further ones return immediately, as if they had timed out. "
		"Each needs one file descriptor in the worker and two in the "
		"web server. If the hard limit on open files is too low, the "
		"worker allows fewer and logs a warning."},
    {KEY("http", max_feeds), CONF_NUMBER(0, 65536), .initial = "1000",
	.help = "How many live feeds and gRPC or TCP subscriptions may be open "
		"in each worker. Further feeds send the existing events and "
		"end, and their clients reconnect. Further subscriptions are "
		"refused. A feed needs the same resources as a long poll."},
    {KEY("http", max_unsent_mb), CONF_NUMBER(1, 65536),
	.help = "The memory, in MiB, that each worker has for large events "
		"that clients have not read yet. When it is used up, readers "
		"and subscribers wait for their next large event. The default "
		"is 256, or less in a small container."},
    {KEY("http", stall_seconds), CONF_NUMBER(1, 86400), .initial = "20",
	.help = "How long a client that holds some of `max_unsent_mb` may read "
		"nothing while others wait for it. Then it is cut off."},
    {KEY("http", max_event_bytes), CONF_BYTES(64 * MIB),
	.kurrentdb_names = "MaxAppendEventSize",
	.help = "The maximum size of an event, data and metadata together. The "
		"default is 16777216 (16 MiB), or the lower of "
		"`max_body_bytes` and `max_append_bytes` if that is less."},
    {KEY("http", max_body_bytes), CONF_BYTES(1024 * MIB),
	.help = "The maximum size of an HTTP request body. It must be at least "
		"`max_event_bytes`, and the default is 16777216 (16 MiB). The "
		"web server has its own limit, which should not be lower."},
    {KEY("http", max_append_bytes), CONF_BYTES(1024 * MIB),
	.kurrentdb_names = "MaxAppendSize",
	.help = "The maximum size of an append by gRPC or TCP, counting the "
		"types, data and metadata of its events. It must be at least "
		"`max_event_bytes`. The default is `max_body_bytes` if that is "
		"set, and otherwise 268435456 (256 MiB)."},
    {KEY("http", max_input_mb), CONF_NUMBER(1, 65536),
	.help = "The memory, in MiB, that each worker has for requests. It "
		"holds bodies, inflated and decoded messages, and appends that "
		"are unfinished or wait for the disk. The default is three "
		"times the larger of `max_body_bytes` and `max_append_bytes`, "
		"and at least 768; in a small container it is lower. One "
		"eighth is closed to calls that hold more than 1 MiB, and "
		"another to anonymous callers."},
    {KEY("http", kurrentdb_limits), CONF_FLAG, .initial = "false",
	.in_profile = "true",
	.kurrentdb_names = "MaxAppendSize MaxAppendEventSize",
	.help =
	    "Whether the limits on size apply only where they do in KurrentDB. "
	    "Lowering `max_event_bytes` or `max_append_bytes` then does not "
	    "affect TCP clients and projections, and the first does not follow "
	    "the second. gRPC then counts event types as KurrentDB does."},
    {KEY("http", strict_leader), CONF_FLAG, .initial = "false",
	.in_profile = "true",
	.help = "Whether a replica sends gRPC clients to the master wherever "
		"KurrentDB does. That includes reads that require the leader, "
		"and all calls about persistent subscriptions."},
    {KEY("http", strict_schemas), CONF_FLAG, .initial = "false",
	.in_profile = "true",
	.help =
	    "Whether gRPC's multi-stream appends follow KurrentDB's rules for "
	    "schemas. A record must then state its format, and its type can "
	    "have only letters, digits and the characters `_.$:-`."},
    {KEY("http", strict_url), CONF_FLAG, .initial = "false",
	.in_profile = "true",
	.help = "Whether gossip names each node's `url`, instead of the "
		"address or port by which the client came."},
    {KEY("http", kurrentdb_documents), CONF_FLAG, .initial = "false",
	.in_profile = "true",
	.help = "Whether JSON documents have all of KurrentDB's members. Those "
		"without a value are then null, instead of being left out."},
    {KEY("http", state_names), CONF_WORDS("master", "leader"),
	.initial = "\"master\"", .in_profile = "\"leader\"",
	.help = "Whether `/info` and `/gossip` say master and slave, or leader "
		"and follower."},
    {KEY("http", http_cache_seconds), CONF_NUMBER(0, A_YEAR),
	.initial = JSON_OF(A_YEAR), .kurrentdb_names = "DisableHttpCaching",
	.help =
	    "The longest time for which HTTP caches may keep events, including "
	    "erased ones. It also limits a stream's `$cacheControl`."},
    {KEY("http", disabled_routes), CONF_NAMES, .fits = is_route_prefix,
	.must = "an array of at most 100 paths without a final slash, as in "
		"[\"/stats\"]",
	.kurrentdb_names = "DisableAdminUi DisableStatsOnHttp "
			   "DisableGossipOnHttp EnableAtomPubOverHttp",
	.help = "The HTTP routes that return 404, together with the routes "
		"below them. It cannot name a single stream, and does not "
		"apply to the projector."},
    {KEY("http", dashboard_metrics),
	CONF_WORDS("kurrentdb", "eventstore", "both", "off"),
	.initial = "\"kurrentdb\"",
	.help = "The prefix under which `/metrics` has the series of Kurrent's "
		"dashboards."},
    {KEY("http", grpc_compression),
	CONF_WORDS("auto", "off", "fastest", "optimal", "smallest"),
	.initial = "\"auto\"", .kurrentdb_names = "CompressionLevel",
	.help =
	    "Whether gRPC responses are compressed. With `auto`, they are for "
	    "calls that are compressed themselves. With `fastest`, `optimal` "
	    "or `smallest`, they are for every client that accepts gzip."},
    {KEY("http", tls), .type = &conf_type_tls, .members = conf_tls_members,
	.kurrentdb_names = "CertificateFile Dev",
	.help = "The node's certificate, with which the gateway serves TLS."},

    {KEY("tcp", tcp_port), CONF_NUMBER(0, 65535), .initial = "1113",
	.kurrentdb_names = "AdvertiseTcpPortToClientAs NodeTcpPort",
	.help = "The port at which clients of Event Store's TCP protocol reach "
		"the host of `url`. It is advertised in `/gossip` and in \"not "
		"master\" responses; 0 advertises none. This setting does not "
		"open the port; `rill-gateway` does that."},
    {KEY("tcp", secure_tcp_port), CONF_NUMBER(0, 65535), .initial = "0",
	.kurrentdb_names = "AdvertiseTcpPortToClientAs NodeTcpPort",
	.help = "Like `tcp_port`, but for TLS connections."},

    {KEY("access", profile), CONF_WORDS("rill", "kurrentdb"),
	.initial = "\"rill\"",
	.help = "Whose defaults the other settings have. With `kurrentdb`, the "
		"node behaves as KurrentDB does. A setting that is given wins "
		"over its profile."},
    {KEY("access", sign_in), CONF_WORDS("optional", "required", "off"),
	.initial = "\"optional\"", .in_profile = "\"required\"",
	.kurrentdb_names = "Insecure", .is_shared = true,
	.help =
	    "Whether callers must sign in. `required` denies anonymous callers "
	    "everything but probes, discovery and the files of the web UI. "
	    "With `optional`, access lists decide. `off` gives every caller "
	    "all rights, except for pages of other sites in a browser."},
    {KEY("access", anonymous_access),
	CONF_WORDS("none", "streams", "endpoints", "both"),
	.initial = "\"none\"",
	.kurrentdb_names =
	    "AllowAnonymousStreamAccess AllowAnonymousEndpointAccess",
	.is_shared = true,
	.help = "What stays open when sign-in is required. `streams` are open "
		"as far as their access lists allow, and `endpoints` are "
		"statistics and metrics."},
    {KEY("access", anonymous_gossip), CONF_FLAG, .initial = "true",
	.kurrentdb_names = "OverrideAnonymousEndpointAccessForGossip",
	.help = "Whether gossip stays open when sign-in is required. If false, "
		"it is one of the endpoints of `anonymous_access`."},
    {KEY("access", permissions), CONF_WORDS("rill", "kurrentdb"),
	.initial = "\"rill\"", .in_profile = "\"kurrentdb\"", .is_shared = true,
	.help = "Whose rules apply to `$all`, and to anonymous use of groups "
		"and projections. With `kurrentdb`, `$all` is a system stream "
		"like any other, with a filter too, and consumer groups and "
		"projections require sign-in."},
    {KEY("access", stats), CONF_WORDS("all", "ops"), .initial = "\"all\"",
	.kurrentdb_names = "DisableStatsOnHttp StatsOnExt",
	.help = "Who can read `/stats`, `/metrics` and `/problems`. `ops` "
		"stands for the members of `$ops` and `$admins`."},
    {KEY("access", default_policy_type),
	CONF_WORDS("auto", "acl", "streampolicy"), .initial = "\"auto\"",
	.kurrentdb_names = "Authorization:DefaultPolicyType", .is_shared = true,
	.help = "Whether access lists or stream policies protect streams, "
		"until an event chooses. With `auto`, both apply once the "
		"store has a policy."},
    {KEY("access", kurrentdb_accounts), CONF_FLAG, .initial = "false",
	.in_profile = "true",
	.help = "Whether a new store gets the account ops beside admin, and "
		"case-sensitive names."},
    {KEY("access", passwords), CONF_FLAG, .initial = "true",
	.kurrentdb_names = "AuthenticationType", .is_shared = true,
	.help = "Whether accounts can sign in with a password."},
    {KEY("access", password_cost), CONF_NUMBER(1, 11), .initial = "5",
	.is_shared = true,
	.help =
	    "The yescrypt cost factor for password hashes, as described in "
	    "crypt(5). At the default, checking a password takes about 10 ms "
	    "and 16 MiB. Each step up doubles both. A password that was hashed "
	    "with a different cost is rehashed when its owner signs in."},
    {KEY("access", issuers), .type = &conf_type_issuers,
	.members = conf_issuer_members, .kurrentdb_names = "OAuth:Issuer",
	.is_shared = true,
	.help = "The identity providers whose bearer tokens are accepted."},
    {KEY("access", audit), CONF_FLAG, .is_shared = true,
	.help =
	    "Whether changes and failed sign-ins are recorded in the stream "
	    "`$audit-log`. The default is true if there are issuers."},
    {KEY("access", trusted_auth), .type = &addresses, .max = 100,
	.help = "The front-end servers whose `ES-TrustedAuth` header is "
		"trusted. They authenticate users themselves, identify them as "
		"`ES-TrustedAuth: login; group, group`, and must remove that "
		"header from incoming requests. From any other address, the "
		"header has no effect."},
    {KEY("access", trusted_proxies), .type = &addresses, .max = 100,
	.help = "The proxies whose `X-Forwarded-For` header is trusted. The "
		"node takes the client's address from it when it counts failed "
		"logins per address."},
    {KEY("access", trusted_web_servers), CONF_NAMES, .must = MUST_PEERS,
	.help =
	    "The users whose programs may tell a worker a client's address. "
	    "Give names or ids; or IP addresses, if the worker's socket is a "
	    "TCP port. The clients of other web servers have no address, so "
	    "`trusted_auth` and `trusted_proxies` do not apply to them. The "
	    "gateway and the bundled lighttpd need no entry."},
    {KEY("access", trusted_gateways), CONF_NAMES, .must = MUST_PEERS,
	.help =
	    "Like `trusted_web_servers`, for programs that may also report a "
	    "client's certificate and insecure mode. They can therefore act as "
	    "an administrator. The user rill-gateway needs no entry, nor does "
	    "a `rill-gateway` that runs as root or as the worker's user."},
    {KEY("access", connector_hosts), CONF_NAMES, .fits = egress_is_entry,
	.must = "an array of at most 100 hosts or networks without ports, as "
		"in [\"*.example.com\", \"10.0.0.0/8\"]",
	.is_shared = true,
	.help = "The hosts that connectors may reach; without this setting, "
		"they may reach any. It can also list folders of Unix sockets. "
		"A link-local address is refused unless it, or a link-local "
		"network with it, is listed."},
    {KEY("access", connector_key_file), CONF_PATH,
	.kurrentdb_names = "Connectors:DataProtection:TokenFile",
	.is_shared = true, .is_key_file = true,
	.help = "The file from which the key for connectors' secrets is "
		"derived. It has at least 16 characters, and is the same on "
		"all nodes. Without it, a cluster uses its `secret_file`, and "
		"a single node creates `connector.key` in its data folder."},

    {KEY("log", log_level), CONF_WORDS("debug", "info", "warn", "error"),
	.initial = "\"info\"", .kurrentdb_names = "LogLevel",
	.help = "The lowest level that is logged."},
    {KEY("log", log_format), CONF_WORDS("text", "json"), .initial = "\"text\"",
	.kurrentdb_names = "LogConsoleFormat",
	.help = "The format of the log on standard error."},
    {KEY("log", log_requests), CONF_FLAG, .initial = "false",
	.kurrentdb_names = "LogHttpRequests",
	.help = "Whether every request is logged, at the level info."},
    {KEY("log", log_event_data), CONF_FLAG, .initial = "false",
	.help =
	    "Whether the log may hold values from events. These are the names "
	    "of streams, tags and partitions, the errors of projections, and "
	    "what those pass to `log()`. No erasure reaches the log."},
    {KEY("log", log_folder), CONF_PATH, .must = CONF_MUST_FOLDER,
	.kurrentdb_names = "Log",
	.help = "A folder that also gets the log, as files of JSON lines."},
    {KEY("log", log_file_interval),
	CONF_WORDS("never", "year", "month", "day", "hour", "minute"),
	.initial = "\"day\"", .kurrentdb_names = "LogFileInterval",
	.help = "How often a new log file begins."},
    {KEY("log", log_file_bytes), CONF_BYTES(INT32_MAX), .initial = "1073741824",
	.kurrentdb_names = "LogFileSize",
	.help = "The size at which a log file is full."},
    {KEY("log", log_file_count), CONF_NUMBER(1, INT32_MAX), .initial = "31",
	.kurrentdb_names = "LogFileRetentionCount",
	.help = "How many log files are kept."},

    {KEY("otlp", otlp_endpoint), CONF_TEXT, .fits = conf_is_url,
	.must = CONF_MUST_URL "\"http://127.0.0.1:4318\"",
	.help = "The URL of an OpenTelemetry collector."},
    {KEY("otlp", otlp_protocol), CONF_WORDS("http/protobuf", "grpc"),
	.initial = "\"http/protobuf\"",
	.kurrentdb_names = "OpenTelemetry:Otlp:Protocol",
	.help = "The protocol that the collector speaks."},
    {KEY("otlp", otlp_seconds), CONF_NUMBER(0, 86400), .initial = "15",
	.help = "The time between exports of metrics; 0 means none."},
    {KEY("otlp", otlp_traces), CONF_FLAG, .initial = "true",
	.help = "Whether a request with a sampled traceparent gets a span."},

    {KEY("cluster", cluster), .type = &conf_type_cluster,
	.members = conf_cluster_members, .kurrentdb_names = "ClusterSize",
	.help = "The cluster in which every node keeps a copy of the same "
		"store; without it, the node runs alone. The section is the "
		"same on all nodes, except for `listen`, `bind`, `votes`, "
		"`priority` and each node's own certificate and key. It needs "
		"either `nodes`, or `size` with `seeds` or `gossip_seeds`."},
    {.name = NULL},
};

static void
visit_section(
    const struct conf_setting *section, conf_visit_f *visit, void *arg)
{
	struct conf_setting s = {.section = section->member};
	char *item;

	for (; (item = s.section->type->item(section->field, s.index)) != NULL;
	     s.index++)
		for (s.member = s.section->members; s.member->name != NULL;
		     s.member++) {
			s.field = item + s.member->field;
			visit(arg, &s);
		}
}

void
conf_settings_each(const struct conf *c, conf_visit_f *visit, void *arg)
{
	struct conf_setting s = {.member = conf_settings};

	for (; s.member->name != NULL; s.member++) {
		s.field = (char *)(uintptr_t)c + s.member->field;
		visit(arg, &s);
		if (s.member->members != NULL)
			visit_section(&s, visit, arg);
	}
}

char **
conf_setting_path(const struct conf_setting *s)
{
	const struct conf_type *type = s->member->type;
	char **text = s->field;

	if ((type != &conf_type_path && type != &location) || *text == NULL)
		return NULL;
	return type == &location && slice_starts(slice_str(*text), "s3://")
		   ? NULL
		   : text;
}
