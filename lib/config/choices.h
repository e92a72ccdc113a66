/*
 * choices - the settings of rill.json whose value is one of a few words.
 *
 * Each enum has the order of its words in settings.c.
 */
#ifndef LIB_CONFIG_CHOICES_H
#define LIB_CONFIG_CHOICES_H

enum conf_profile { CONF_PROFILE_RILL, CONF_PROFILE_KURRENTDB };

/* When an append is acknowledged. */
enum conf_durability {
	CONF_DISK, /* after fdatasync */
	CONF_OS    /* after write; the system writes back when it likes */
};

enum conf_sign_in {
	CONF_SIGN_IN_OPTIONAL,
	CONF_SIGN_IN_REQUIRED,
	CONF_SIGN_IN_OFF /* every caller has all rights */
};

/* What needs no account although sign-in is required; a set of bits. */
enum conf_anonymous {
	CONF_ANONYMOUS_NONE,
	CONF_ANONYMOUS_STREAMS,   /* those that their ACL opens to $all */
	CONF_ANONYMOUS_ENDPOINTS, /* statistics and metrics */
	CONF_ANONYMOUS_BOTH
};

/* Who may read the statistics. */
enum conf_stats { CONF_STATS_ALL, CONF_STATS_OPS };

/* What /info and /gossip call the roles of nodes. */
enum conf_state_names { CONF_STATES_MASTER, CONF_STATES_LEADER };

/* The prefixes under which /metrics feeds Kurrent's dashboards. */
enum conf_dashboard_metrics {
	CONF_DASHBOARD_KURRENTDB,
	CONF_DASHBOARD_EVENTSTORE,
	CONF_DASHBOARD_BOTH,
	CONF_DASHBOARD_OFF
};

/* Of gRPC responses; the last three are for all clients that accept gzip. */
enum conf_compression {
	CONF_COMPRESSION_AUTO, /* only if the request is compressed too */
	CONF_COMPRESSION_OFF,
	CONF_COMPRESSION_FASTEST,
	CONF_COMPRESSION_OPTIMAL,
	CONF_COMPRESSION_SMALLEST
};

/* Whose rules apply where Rill's allow what KurrentDB's refuse. */
enum conf_permissions { CONF_PERMISSIONS_RILL, CONF_PERMISSIONS_KURRENTDB };

/* What protects streams until an event chooses: see store/access/policies.h. */
enum conf_policy_type {
	CONF_POLICY_AUTO,
	CONF_POLICY_ACL,
	CONF_POLICY_STREAMS
};

/* The default limits, which are KurrentDB's. */
#define CONF_EVENT_BYTES  ((size_t)16 << 20)
#define CONF_APPEND_BYTES ((size_t)256 << 20)

#define CONF_MAX_HISTORY_DAYS 24000 /* in seconds, it fits 31 bits */

/* The one whose behaviour Rill follows. */
#define CONF_KURRENTDB_VERSION "26.1.0"

#define CONF_THREADS 32 /* of a worker, by default */

enum conf_log_format { CONF_LOG_TEXT, CONF_LOG_JSON };
enum conf_otlp_protocol { CONF_OTLP_HTTP, CONF_OTLP_GRPC };

#endif
