/*
 * members - a cluster's members as libraft has them, and back.
 *
 * libraft knows an id, a role and an address.  The address is ours to choose,
 * and must be unique: "+" or "-" for may_vote, the id in hexadecimal, a blank,
 * and HOST:PORT.  So a node can be added before the one that it replaces goes.
 */
#ifndef CLUSTER_AGENT_RAFT_MEMBERS_H
#define CLUSTER_AGENT_RAFT_MEMBERS_H

#include <raft.h>
#include <stdbool.h>

#include "cluster-agent/membership/cluster_view.h"

/* Ends the process if memory is out.  The id must be new. */
void raft_members_add(struct raft_configuration *, const Pb__ClusterMember *);

/* The members of a RAFT_CHANGE entry. */
struct member_list {
	struct raft_configuration configuration; /* holds their text */
	Pb__ClusterMember members[CLUSTER_MAX_MEMBERS];
	Pb__ClusterMember *pointers[CLUSTER_MAX_MEMBERS];
	size_t n, nvoters;
};

/* False: it is malformed.  In any case the caller calls raft_members_fini(). */
bool raft_members_read(struct member_list *, struct slice entry);
void raft_members_fini(struct member_list *);

#endif
