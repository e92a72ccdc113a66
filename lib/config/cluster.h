/*
 * cluster - the section "cluster" of rill.json.
 *
 * The same section stands in the file of every node, but for "listen", which
 * says which of the nodes this one is.  It either lists all "nodes", or has
 * "seeds" or "gossip_seeds" to find them through and their number, "size".
 */
#ifndef LIB_CONFIG_CLUSTER_H
#define LIB_CONFIG_CLUSTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/config/member.h"

#define CONF_MAX_NODES 9
#define CONF_AS_HERE   65536

/* How many nodes must have an append before it is acknowledged. */
enum conf_acks {
	CONF_ACKS_QUORUM, /* more than half of all, this one included */
	CONF_ACKS_ALL
};

/* When a replica counts as having it. */
/* Accepted for the files of 0.3.  Replicas go by "durability". */
enum conf_replica_durability { CONF_REPLICA_DISK, CONF_REPLICA_OS };

/* A waiting write may hold a thread. */
#define CONF_MAX_WRITE_TIMEOUT_MS 20000

struct conf_node {
	char *listen; /* HOST:PORT, as in the file */
	char *url;    /* where clients find it; as conf.url */

	/* Where those of the TCP protocol do.  NULL: the host of url.  A port
	 * of CONF_AS_HERE is that of struct conf. */
	char *tcp_host;
	unsigned tcp_port, secure_tcp_port;
};

struct conf_cluster {
	/* With seeds, only this node; conf_read() fills in its url. */
	struct conf_node nodes[CONF_MAX_NODES];
	size_t nnodes;               /* 1 to CONF_MAX_NODES */
	size_t self;                 /* which of them this one is */
	char *seeds[CONF_MAX_NODES]; /* HOST:PORT */
	size_t nseeds;
	bool seeds_are_http; /* they were given as "gossip_seeds" */
	char *bind;          /* IP:PORT; NULL: that of "listen" */
	unsigned size;       /* 1 to CONF_MAX_NODES; without seeds, nnodes */
	enum conf_acks acks; /* "quorum" or "all" */
	enum conf_replica_durability replica_durability; /* "disk", "os" */
	unsigned heartbeat_ms;                           /* 20 to 10000; 100 */
	unsigned log_keep_mb; /* 1 to 1048576; 2048 */
	bool confirm_reads;   /* false */
	bool votes;           /* true */
	bool admits_surplus;  /* nodes beyond size, without a vote; false */
	int priority;         /* 0 */
	/* Absolute paths, or NULL.  The first, or the other three, or none. */
	char *secret_file, *certificate_file, *key_file, *ca_file;
	bool use_tls;      /* in place of those: the files of conf.tls */
	char *common_name; /* with use_tls; NULL: that of its own certificate */
	bool client_auth_optional; /* in nodes' certificates; false */

	unsigned write_timeout_ms;      /* 0: not set */
	unsigned gossip_expiry_seconds; /* 0: dead members stay in gossip */
};

/* The field of the section is a struct conf_cluster *. */
extern const struct conf_type conf_type_cluster;
extern const struct conf_member conf_cluster_members[];

/* The entry of "nodes" with this address, or NULL. */
const struct conf_node *conf_cluster_find(
    const struct conf_cluster *, const char *listen);

#endif
