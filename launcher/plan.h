/*
 * plan - the node that rill is about to run.
 *
 * The command line fills it in, KurrentDB's settings override that, and the
 * steps in main.c complete it.  Its strings are never freed: see arena.h.
 */
#ifndef LAUNCHER_PLAN_H
#define LAUNCHER_PLAN_H

#include <jansson.h>
#include <stdbool.h>

#include "launcher/parent.h"
#include "store/process/move_state.h"

#define PLAN_HTTP_PORT   2113
#define PLAN_TCP_PORT    1113
#define PLAN_MAX_WORKERS 64

#define PLAN_MAX_LISTENERS 2

/* A format for secret_file: KurrentDB's secret may be too short by itself. */
#define PLAN_CLUSTER_SECRET "KurrentDB ClusterSecret %s"

/* Absolute paths: a child is started without searching $PATH. */
struct programs {
	const char *agent, *gateway, *worker, *tether, *rillctl;
	const char *connector;
	const char *lighttpd, *lighttpd_template, *web;
	const char *projector, *nodejs; /* NULL: not installed */
};

struct plan_tcp {
	const char *option;  /* [ADDRESS:]PORT or "off"; empty: not asked for */
	const char *proxies; /* as they follow a port of the gateway */
	bool is_plain;       /* even if the node has a certificate */
	const char *address; /* numeric; NULL: the protocol is not served */
	int port;
};

struct plan_move {
	bool has_kurrentdbs_data; /* moved in, or still to be */
	const char *source; /* KurrentDB's folder; NULL: there are no chunks */
	struct move_record record;
	bool is_ahead;    /* --move-ahead: no node is run */
	bool is_outdated; /* the log has changed since the store was made */
};

struct plan {
	struct programs programs;
	struct parent parent;
	bool is_make_run, is_in_terminal;
	bool is_what_if;    /* stop before serving, and leave nothing behind */
	bool as_kurrentdb;  /* it was given at least one of those settings */
	bool has_old_names; /* EVENTSTORE_*, and no KURRENTDB_* */

	const char *listen; /* numeric, once the command line is read */
	const char *local;  /* where this machine reaches the node */
	int port;           /* 0: a free one, until ports_choose() */
	int gossip_port;    /* a second HTTP port, for Event Store 5; 0: none */
	const char *proxies;
	struct plan_tcp tcp;
	int listeners[PLAN_MAX_LISTENERS]; /* sockets for the gateway */
	int nlisteners;
	json_t *gateway_options, *projector_options; /* objects, or NULL */
	bool is_insecure;            /* for local gRPC and TCP clients only */
	bool is_dev;                 /* make a certificate */
	const char *dev_certificate; /* DevCertPath, or NULL */
	int workers;
	bool has_few_tasks; /* under its container's limit */
	bool wants_projector, wants_connector;

	const char *named_data;     /* the argument DATA, or NULL */
	const char *default_data;   /* --default-data, or NULL */
	const char *preferred_data; /* --prefer-data, or NULL */
	const char *db;             /* KurrentDB's setting, or NULL */
	bool wants_temporary;       /* --temporary */
	bool is_temporary;          /* that, or MemDb */
	const char *data;           /* the node's folder */
	const char *store;          /* that, or one inside it */
	const char *run;            /* generated files */
	const char *sockets;        /* the same, if they fit there */
	const char *store_sockets;  /* see lib/net/node_socket.h */
	bool is_new_store;          /* this start creates it */
	struct plan_move move;

	const char *given_config; /* a rill.json to start from, or NULL */
	const char
	    *written_config; /* --write-config: no node is run; or NULL */
	json_t *settings;    /* the members of the generated rill.json */
	json_t *sources;     /* see settings/sources.h */
	const char *cluster_secret; /* or NULL */
	const char *config, *lighttpd_config, *web_socket, *worker_socket;
	const char *error_log; /* lighttpd's; NULL: the node's log */
};

/* Installed, or in a build folder.  Dies if the node lacks one it needs. */
void plan_find_programs(struct programs *);

/* Set a key of rill.json, unless it is set.  Takes the reference. */
void plan_default(struct plan *, const char *key, json_t *value);

/* The same, but dies if the key is set to something else. */
void plan_require(struct plan *, const char *key, json_t *value);

/*
 * Add the defaults of the profile "kurrentdb", if it was chosen or KurrentDB's
 * settings imply it.  Exits if those come with another profile.
 */
void plan_apply_profile(struct plan *);

/*
 * Once the folder is chosen: if it or the settings say that the node is a copy,
 * set "copy", and drop the cluster.
 */
void plan_apply_copy(struct plan *);

bool plan_is_copy(const struct plan *);
bool plan_has_tls(const struct plan *);
bool plan_has_cluster(const struct plan *);
bool plan_has_backup(const struct plan *);

/* Whether its store is temporary, and nothing outside depends on it. */
bool plan_can_reset(const struct plan *);

/* Whether a key of rill.json is set to this string. */
bool plan_sets(const struct plan *, const char *key, const char *value);

/* Whether disabled_routes lists exactly this one. */
bool plan_disables(const struct plan *, const char *route);

/* With the node's scheme. */
const char *plan_url(const struct plan *, const char *host, int port);

/* That of the setting url, or else the local address. */
const char *plan_public_host(const struct plan *);

/*
 * What the user types to set an option: "rill --port 8080", or "make run
 * PORT=8080".  "data" stands for the argument.
 */
const char *plan_hint(
    const struct plan *, const char *option, const char *value);

#endif
