/*
 * conf - rill.json, the settings all three programs share.
 *
 * Every field of a struct conf that conf_read() made is within the limits given
 * here, whether the file says it or not.
 */
#ifndef LIB_CONFIG_CONF_H
#define LIB_CONFIG_CONF_H

#include <stddef.h>

#include "lib/config/choices.h"
#include "lib/config/issuers.h"
#include "lib/config/text.h"
#include "lib/err.h"
#include "lib/logging/line.h"
#include "lib/logging/rolling_file.h"
#include "lib/net/address.h"

#define CONF_DEFAULT_PATH RILL_SYSCONFDIR "/rill.json"
#define CONF_FILE_MAX     65536 /* bytes of the file */
#define CONF_MEMBERS      71
#define CONF_WHY_SIZE     2048

/* Variables with the passwords that replace "changeit". */
#define CONF_ADMIN_PASSWORD "RILL_ADMIN_PASSWORD"
#define CONF_OPS_PASSWORD   "RILL_OPS_PASSWORD"

/* A variable that can stand in for connector_key_file. */
#define CONF_CONNECTOR_KEY "RILL_CONNECTOR_KEY"

/* OpenTelemetry's variable with the collector's credentials. */
#define CONF_OTLP_HEADERS "OTEL_EXPORTER_OTLP_HEADERS"

/* Set for the workers of rill(1), whose lighttpd leads their process group. */
#define CONF_LAUNCHED "RILL_LAUNCHED"

struct conf_cluster;
struct conf_tls;

struct conf {
	char *data; /* folder of the store; absolute; required */
	/* What clients see, without a final slash; "http://127.0.0.1:2113" */
	char *url;
	/* Where TCP clients reach the host of url; 0: nowhere. */
	unsigned tcp_port;        /* to 65535; 1113 */
	unsigned secure_tcp_port; /* with TLS; to 65535; 0 */
	char **hosts; /* names besides that of url to answer to; none: any */
	size_t nhosts;
	unsigned threads;       /* 1 to 1024; 32 */
	unsigned max_waiting;   /* 0 to 65536; 1000 */
	unsigned max_feeds;     /* 0 to 65536; 1000 */
	unsigned max_queued;    /* 0 to 65536; 1000 */
	unsigned max_unsent_mb; /* 1 to 65536; 256 */
	unsigned stall_seconds; /* 1 to 86400; 20 */
	unsigned cache_mb;      /* 4 to 65536; 0: it follows the memory */
	/* The defaults of these four depend on which of the others are set. */
	size_t max_event_bytes;          /* 1 to 64 MiB; 16 MiB */
	size_t max_body_bytes;           /* max_event_bytes to 1 GiB; 16 MiB */
	size_t max_append_bytes;         /* max_event_bytes to 1 GiB; 256 MiB */
	unsigned max_input_mb;           /* 1 to 65536; 768 */
	enum conf_durability durability; /* "disk" or "os"; "disk" */
	unsigned scavenge_hours;         /* 0 to 8760; 24; 0: when asked */
	unsigned purge_hours;            /* 0 to 8760; 0: when asked */
	bool auto_scavenge;              /* see scavenge_schedule.h; true */
	bool log_event_data;             /* see log_quote_data(); false */
	unsigned backup_log_mb;          /* 0 to 1048576; 0; see rill.json(5) */
	char *backup_folder;        /* absolute, outside of data; NULL: none */
	char *backup_url;           /* s3://..., or such a folder; NULL: none */
	char *backup_key_file;      /* absolute; NULL: no encryption */
	unsigned backup_days;       /* 1 to 3650; 7 */
	unsigned backup_journal_mb; /* 1 to 1048576; 1024 */
	bool backup_restore;        /* an empty node restores itself; true */
	unsigned local_segments_mb; /* 0, the default: no limit */
	unsigned password_cost;     /* 1 to 11, see crypt(5); 5 */
	/* Whose ES-TrustedAuth, and whose X-Forwarded-For, is believed; of
	 * these at most 100 each, and none if the file does not say. */
	struct address_list trusted_auth;
	struct address_list trusted_proxies;
	/* Users or IP addresses, likewise: see front_trust.h. */
	struct conf_names trusted_web_servers, trusted_gateways;
	enum conf_profile profile;            /* only sets defaults; "rill" */
	enum conf_sign_in sign_in;            /* "optional" */
	enum conf_anonymous anonymous_access; /* "none" */
	enum conf_permissions permissions; /* "rill" (default), "kurrentdb" */
	struct conf_issuers issuers;       /* none */
	bool passwords;                    /* they sign accounts in; true */
	bool audit;                        /* true if there are issuers */
	enum conf_policy_type default_policy_type; /* "auto" */
	bool stats_public;   /* "stats" is "all", the default, not "ops" */
	bool strict_leader;  /* replicas refuse what KurrentDB's do; false */
	bool strict_schemas; /* KurrentDB's rules for records; false */
	bool kurrentdb_accounts; /* see users_begin(); false */
	bool strict_url; /* gossip names url, however a client came; false */
	enum conf_state_names state_names; /* "master" */
	unsigned http_cache_seconds;       /* 0 to a year, the default */
	enum conf_dashboard_metrics dashboard_metrics; /* "kurrentdb" */
	char **disabled_routes; /* prefixes of HTTP routes */
	size_t ndisabled_routes;
	bool anonymous_gossip;                   /* true */
	bool kurrentdb_limits;                   /* see rill.json(5); false */
	unsigned stats_stream_seconds;           /* 0: none is written */
	unsigned scavenge_history_days;          /* 30 */
	enum conf_compression grpc_compression;  /* "auto" */
	struct conf_names connector_hosts;       /* see lib/net/egress.h */
	char *connector_key_file;                /* absolute; NULL: none */
	enum log_level log_level;                /* "info" */
	enum conf_log_format log_format;         /* "text" */
	bool log_requests;                       /* false */
	char *log_folder;                        /* absolute; NULL: no files */
	enum rolling_interval log_file_interval; /* "day" */
	size_t log_file_bytes;                   /* 1 GiB */
	unsigned log_file_count;                 /* 31 */
	char *otlp_endpoint;                     /* a URL; NULL: none */
	enum conf_otlp_protocol otlp_protocol;   /* "http/protobuf" */
	unsigned otlp_seconds;                   /* 0: no metrics; 15 */
	bool otlp_traces;                        /* true */
	struct conf_tls *tls;         /* NULL: the gateway does not encrypt */
	struct conf_cluster *cluster; /* NULL: a lone node */
	bool is_relocated;            /* not a setting: see relocate.h */
	char *path;                   /* of the file; NULL: there is none */
	bool is_given[CONF_MEMBERS];  /* see conf_is_given() */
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
 * file or its folder cannot be read. ERR_TOO_LARGE: the file is longer than
 * CONF_FILE_MAX. ERR_INVALID: not JSON, not an object, a key that is unknown,
 * repeated or missing, or a value of a wrong type or out of range.
 *
 * A file that rill(1) generated follows its folder: see relocate.h.
 */
enum err conf_read(
    struct conf **conf, const char *path, char why[CONF_WHY_SIZE]);

/* All defaults, with this data folder as it is given.  The caller frees it. */
struct conf *conf_default(const char *data);

/* Whether the file has this key, which must be a valid one. */
bool conf_is_given(const struct conf *, const char *key);

/* Clears the pointer; accepts NULL inside. */
void conf_free(struct conf **);

/* In such a route's 404, so that rillctl can tell it from a missing stream. */
#define CONF_ROUTE_IS_OFF "This route is turned off"

/* Whether disabled_routes has this route, or one above it. */
bool conf_disables_route(const struct conf *, const char *route);

#endif
