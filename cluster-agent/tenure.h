/*
 * tenure - how long a master may believe that it is one.
 *
 * Only arithmetic: it neither asks a clock nor sends anything, so that it can
 * be tested.  Times are of clock_boot_ms().
 *
 * The rule.  A master asks every other node, each few milliseconds, whether it
 * follows it, and says for how long it will rely on a yes: its lease.  It
 * believes in itself as long as more than half of the nodes (itself included)
 * have said yes to questions whose lease has not ended since they were sent.
 * Whoever says yes is bound for as long.  It may follow another master
 * meanwhile, but tells that one until when it is bound; and whoever is elected
 * says so of itself only when more than half of the nodes follow it and are
 * bound to nobody else any more.
 *
 * Why that suffices.  Two majorities have a node in common.  A node follows
 * one master at a time, and generations of masters only grow: its last yes to
 * the old one came before its first to the new one.  So the old master's belief
 * ends before that node is free, and the new one's begins after.  Clocks need
 * not agree, only run at about the same speed.
 *
 * There is nothing to wait for if every other node has said yes (a node that
 * follows another no longer believes in itself), or its own agent says that
 * nobody there believes in it (see resignation.h).  Nor is a node bound to a
 * master whose agent it knows to be dead (see lifeline.h).  That nobody listens
 * at its address proves nothing: a firewall may say so.
 *
 * Nodes of older versions do not say when they are free.  They are bound for
 * the least lease from their first yes on, and as long as one is a member every
 * lease is of that length, since an older node that is elected waits no longer.
 */
#ifndef CLUSTER_AGENT_TENURE_H
#define CLUSTER_AGENT_TENURE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "store/base/conf_cluster.h"

#define TENURE_NEVER INT64_MIN

struct tenure {
	size_t nnodes, self;
	int64_t until[CONF_MAX_NODES]; /* what a node's last yes is good for */
	int64_t free_at[CONF_MAX_NODES]; /* when it is bound to nobody else */
	bool has_resigned[CONF_MAX_NODES];
};

/* This node has been elected, and is bound to another until bound_until. */
void tenure_begin(
    struct tenure *, const struct conf_cluster *, int64_t bound_until);

/* A node said yes to a question that was sent at asked_ms, with a lease. */
struct tenure_yes {
	size_t node;
	int64_t asked_ms, lease_ms;
	int64_t bound_ms; /* from now on, to another master */
};
void tenure_confirm(struct tenure *, const struct tenure_yes *, int64_t now_ms);

/* This node turns out to be bound to another only until bound_until. */
void tenure_free_self(struct tenure *, int64_t bound_until);

/* The connection to a node has ended: its last yes does not count. */
void tenure_lose(struct tenure *, size_t node);

/* A node's agent says that nobody there believes in it. */
void tenure_resigned(struct tenure *, size_t node);

/* Whether the time has come to say so. */
bool tenure_may_begin(const struct tenure *, int64_t now_ms);

/* Until when it may be believed; TENURE_NEVER: not at all. */
int64_t tenure_until(const struct tenure *);

/*
 * To whom a node is bound by what it said yes to.  All zero at first, but for
 * earlier_until, which is what an agent before this one has left.
 */
struct tenure_bond {
	uint32_t gen;         /* of the master that it follows */
	uint32_t earlier_gen; /* 0: earlier_until is not of a single one */
	int64_t until, earlier_until;
};
void tenure_bind(
    struct tenure_bond *, uint32_t gen, int64_t lease_ms, int64_t now_ms);

/* The master of that generation is dead: it relies on nothing any more. */
void tenure_release(struct tenure_bond *, uint32_t gen);

/* Until when it is bound to others than the master of that generation. */
int64_t tenure_bound_until(const struct tenure_bond *, uint32_t gen);

/*
 * How long a lease the nodes need.  Where they, or the network, take longer to
 * answer, the least one would end again and again while nobody has turned
 * away.  A long one makes a failover slow, so it is given up when nobody has
 * needed it for a while.  Where nothing has been late at all for a while, a
 * short one is used, below the least: see tenure_is_prompt().
 */
struct tenure_lease {
	int64_t least_ms, most_ms;
	int64_t ms;                   /* the lease now */
	int64_t longest_ms, since_ms; /* what anything took, since when */
	int64_t late_ms; /* when something was last a little late */
};

/*
 * It took so long from a question to its answer, or to the next one that
 * renewed a master's belief.
 */
void tenure_adapt(struct tenure_lease *, int64_t took_ms, int64_t now_ms);

/* Whether, for some seconds, nothing took over a third of the least lease. */
bool tenure_is_prompt(const struct tenure_lease *, int64_t now_ms);

#endif
