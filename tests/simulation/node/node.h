/*
 * node - a machine with Rill on it, and the supervisor that restarts its agent.
 */
#ifndef TESTS_SIMULATION_NODE_NODE_H
#define TESTS_SIMULATION_NODE_NODE_H

#include "store/process/role.h"
#include "tests/simulation/world/machine.h"

#define ROLE_FILE_BYTES 4096

enum duty {
	DUTY_NONE, /* it is switched off */
	DUTY_LIVE, /* the operator counts it as a node of the cluster */
	DUTY_DRILL /* it is a second cluster, with the same secret */
};

/* What is known of a node's process.  All zero while it does not run. */
struct process {
	unsigned int listed; /* nodes_live_set() when it read its settings */
	bool has_new_damage; /* on its disk, since it started */
	struct env *env;
	struct file *store;          /* see store_files.h */
	struct cluster *cluster;     /* NULL until it has started */
	struct consensus *consensus; /* NULL until Raft runs */
	struct raft_group *group;    /* likewise */
	bool admits_clients, has_heard_of_data;
	bool is_stopping, is_store_shut;
	unsigned int store_users, commands;
	uint64_t led_term; /* the last term in which it was elected */
};

struct node {
	struct machine machine;
	enum duty duty;
	struct process process;
	int64_t down_until;
	struct role *role;       /* the mapped file */
	struct file *last_store; /* that was opened on this disk, or NULL */
	struct wait_queue supervisor;
};

extern struct node nodes[MAX_MACHINES];
#define NODES_END (nodes + MAX_MACHINES)

static inline struct node *
this_node(void)
{
	return (struct node *)this_machine();
}

/* All nodes begin with an empty disk, and without a duty. */
void nodes_init(void);

size_t nodes_count(enum duty);

/* A bit for each live node. */
unsigned int nodes_live_set(void);

/* A node with that duty at random, or NULL. */
struct node *nodes_pick(enum duty);

/* A live node that acts as master, or NULL. */
struct node *nodes_find_master(void);

/* Each has a "url" of its own, even at another's address. */
#define NODE_URL_PREFIX "http://node"
struct node *nodes_find_url(const char *url);

/* Its "listen" setting; static. */
const char *node_address(const struct node *);

/* What it is for clients at this moment. */
enum role_kind node_role(const struct node *);

/* The last write in its store, which is open. */
struct write *node_head(const struct node *);

/* These end its process, and do not return to one of its threads. */
void node_crash(struct node *, int64_t downtime);
void node_cut_power(struct node *, int64_t downtime);
void node_change_disk(struct node *, struct disk *, int64_t downtime);
void node_assign(struct node *, enum duty);

#endif
