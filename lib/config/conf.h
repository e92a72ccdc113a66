/*
 * conf - rill.json, the settings that a node's programs share.
 *
 * The row of each field in settings.c has its meaning, range and default.  A
 * text that is not set is NULL, and every path is absolute.
 */
#ifndef LIB_CONFIG_CONF_H
#define LIB_CONFIG_CONF_H

#include <stddef.h>

#include "lib/config/choices.h"
#include "lib/config/issuers.h"
#include "lib/config/member.h"
#include "lib/config/text.h"
#include "lib/err.h"
#include "lib/logging/line.h"
#include "lib/logging/rolling_file.h"
#include "lib/net/address.h"

#define CONF_DEFAULT_PATH RILL_SYSCONFDIR "/rill.json"
#define CONF_FILE_MAX     65536 /* bytes of the file */
#define CONF_WHY_SIZE     2048

/* Variables with the passwords that replace "changeit". */
#define CONF_ADMIN_PASSWORD "RILL_ADMIN_PASSWORD"
#define CONF_OPS_PASSWORD   "RILL_OPS_PASSWORD"

/* A variable that can stand in for connector_key_file. */
#define CONF_CONNECTOR_KEY "RILL_CONNECTOR_KEY"

/* OpenTelemetry's variable with the collector's credentials. */
#define CONF_OTLP_HEADERS "OTEL_EXPORTER_OTLP_HEADERS"

/*
 * Set for the programs that rill(1) starts.  They share its environment, and
 * its lighttpd leads the workers' process group.
 */
#define CONF_LAUNCHED "RILL_LAUNCHED"

struct conf_cluster;
struct conf_setting;
struct conf_tls;

struct conf {
	char *data;
	bool copy; /* see conf_restrict_copy() */
	enum conf_durability durability;
	unsigned cache_mb; /* 0: it follows the memory */
	unsigned scavenge_hours, purge_hours;
	bool auto_scavenge;
	unsigned scavenge_history_days;
	unsigned stats_stream_seconds;
	char *backup_folder;
	unsigned backup_log_mb;
	char *backup_url; /* s3://..., or the path of a folder */
	char *backup_key_file;
	unsigned backup_days, backup_interval_s, backup_journal_mb;
	unsigned backup_drill_hours;
	bool backup_restore;
	unsigned local_segments_mb;

	char *url; /* always set, and without a final slash */
	struct conf_names hosts;
	unsigned threads, max_queued, max_waiting, max_feeds;
	unsigned max_unsent_mb, stall_seconds;
	size_t max_event_bytes, max_body_bytes, max_append_bytes;
	unsigned max_input_mb;
	bool kurrentdb_limits, strict_leader, strict_schemas, strict_url;
	bool kurrentdb_documents;
	enum conf_state_names state_names;
	unsigned http_cache_seconds;
	struct conf_names disabled_routes;
	enum conf_dashboard_metrics dashboard_metrics;
	enum conf_compression grpc_compression;
	struct conf_tls *tls; /* NULL: the gateway does not encrypt */
	unsigned tcp_port, secure_tcp_port;

	enum conf_profile profile; /* it has set the defaults of the others */
	enum conf_sign_in sign_in;
	enum conf_anonymous anonymous_access;
	bool anonymous_gossip;
	enum conf_permissions permissions;
	enum conf_stats stats;
	enum conf_policy_type default_policy_type;
	bool kurrentdb_accounts, passwords;
	unsigned password_cost;
	struct conf_issuers issuers;
	bool audit;
	struct address_list trusted_auth, trusted_proxies;
	struct conf_names trusted_web_servers, trusted_gateways;
	struct conf_names connector_hosts; /* see lib/net/egress.h */
	char *connector_key_file;

	enum log_level log_level;
	enum conf_log_format log_format;
	bool log_requests, log_event_data;
	char *log_folder;
	enum rolling_interval log_file_interval;
	size_t log_file_bytes;
	unsigned log_file_count;

	char *otlp_endpoint;
	enum conf_otlp_protocol otlp_protocol;
	unsigned otlp_seconds;
	bool otlp_traces;

	struct conf_cluster *cluster; /* NULL: a lone node */

	/* These are no settings. */
	bool is_relocated; /* see relocate.h */
	char *path;        /* of the file; NULL: there is none */
	char *text;        /* the object that was read; NULL: none was */
};

/*
 * The file to read: option, the value of --config, unless NULL; else
 * $RILL_CONFIG, unless empty; else the installed one.  Borrowed.
 */
const char *conf_path(const char *option);

/*
 * Read the file at path.  A relative path in it is taken from
 * the folder the file is in.  The caller frees *conf.  When it is not ERR_OK,
 * *conf is untouched and why says, in a line for the operator, what is wrong
 * and what would be right, with the file, the line and the key. ERR_IO: the
 * file cannot be read. ERR_TOO_LARGE: the file is longer than
 * CONF_FILE_MAX. ERR_INVALID: not JSON, not an object, a key that is unknown,
 * repeated or missing, or a value of a wrong type or out of range.
 *
 * A file that rill(1) generated follows its folder: see relocate.h.
 */
enum err conf_read(
    struct conf **conf, const char *path, char why[CONF_WHY_SIZE]);

/*
 * The same for a text, whose relative paths start from an absolute folder; with
 * NULL, they are refused.  The only error is ERR_INVALID, with a fault.
 */
enum err conf_parse(
    struct conf **, struct slice text, const char *folder, struct conf_fault *);

/* All defaults, with this data folder as it is given.  The caller frees it. */
struct conf *conf_default(const char *data);

/*
 * If the setting or the data folder (lib/files/copy_mark.h) says that the node
 * is a copy, set copy, and take away what leads outside: the cluster, the
 * collector, and every host of connectors.  The backups stay, to be read.
 * conf_read(), conf_default() and conf_relocate() have done this.
 */
void conf_restrict_copy(struct conf *);

/* Whether the file itself has this setting: see settings.h. */
bool conf_is_given(const struct conf *, const struct conf_setting *);

/* Clears the pointer; accepts NULL inside. */
void conf_free(struct conf **);

/* In such a route's 404, so that rillctl can tell it from a missing stream. */
#define CONF_ROUTE_IS_OFF "This route is turned off"

/* Whether disabled_routes has this route, or one above it. */
bool conf_disables_route(const struct conf *, const char *route);

#endif
