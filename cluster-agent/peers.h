/*
 * peers - the other nodes of the cluster, as this one hears of them.
 *
 * For each there is a thread that sends it a pulse (store/node/pulse_msg.h)
 * again and again, and takes the answer.  Pulses that a node sends by itself
 * count as well.  What they say decides whether this node, once it was elected,
 * is master.
 */
#ifndef CLUSTER_AGENT_PEERS_H
#define CLUSTER_AGENT_PEERS_H

#include <stdbool.h>
#include <stdint.h>

#include "store/base/conf_cluster.h"
#include "store/node/pulse_msg.h"

struct env;
struct peers;

/* Describe this node, for the next pulse. */
typedef void peers_describe_f(void *arg, struct pulse *mine);

/* The conf must stay.  It is never freed: the keeper may ask until the end. */
struct peers *peers_new(const struct conf_cluster *);

/*
 * This node takes part: ask the others, until peers_stop().  Before and after
 * that nothing is known of them.  What is heard counts as a change of the
 * group: see group_note_change().
 */
void peers_start(
    struct peers *, struct env *, peers_describe_f *describe, void *arg);
void peers_stop(struct peers *);

/*
 * This node was elected, and is bound to another until bound_until (see
 * tenure.h): ask the others, from now on in a hurry.
 */
void peers_elected(struct peers *, uint32_t gen, int64_t bound_until);

/* It was elected, and turns out to be bound only until bound_until. */
void peers_free_self(struct peers *, int64_t bound_until);

/* The node's role ends with this process: as master it may hold lifelines. */
void peers_allow_lifelines(struct peers *);

/* How long a master relies on a yes: at least (among older nodes), at most. */
int64_t peers_least_lease_ms(const struct conf_cluster *);
int64_t peers_most_lease_ms(const struct conf_cluster *);

/*
 * In what time a majority surely answers: the longest lease that this node or
 * any other finds necessary.  All have to agree on it: who gives up an election
 * before the others vote never wins one.
 */
int64_t peers_pace_ms(struct peers *);

/*
 * Until when this node, which was elected, may believe that it is master, in
 * clock_boot_ms() or TENURE_NEVER; and whether it may begin to: see tenure.h.
 * Nodes that are not connected do not count.
 */
int64_t peers_support(
    struct peers *, const bool is_connected[CONF_MAX_NODES], bool *may_begin);

/* A pulse came from another node. */
void peers_note(struct peers *, const struct pulse *);

/* The last that was heard of a node. */
struct peer_view {
	struct pulse last;
	int64_t age_ms;
	bool is_silent; /* too old to tell what the node is now */
};

/* False: nothing was heard yet.  A former master has ROLE_NONE. */
bool peers_look(struct peers *, size_t node, struct peer_view *);

/* What the others said of themselves. */
struct peers_survey {
	bool has_master;     /* another node is the master, as of just now */
	bool can_write;      /* a quorum could without this node: so many others
				were heard of just now, and could be master */
	bool wants_word;     /* a replica, from the master: see struct pulse */
	uint32_t oldest_log; /* the file that any may need; 0: all there are */
};
struct peers_survey peers_survey(struct peers *);

#endif
