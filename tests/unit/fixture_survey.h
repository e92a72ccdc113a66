/*
 * fixture_survey - surveys that a test makes up.
 *
 * Layer: tests.  Node N has the id N and the address "hN:1"; node 1 is the one
 * that decides.  Nothing has to be freed.
 */
#ifndef TESTS_UNIT_FIXTURE_SURVEY_H
#define TESTS_UNIT_FIXTURE_SURVEY_H

#include "cluster-agent/membership/cluster_view.h"
#include "lib/config/cluster.h"
#include "tests/unit/fixture_store.h"

#define SCENE_NODES 20

/* A cluster, with room for what it points to. */
struct scene_cluster {
	Pb__Cluster c;
	Pb__StoreVersion origin;
	Pb__ClusterMember members[SCENE_NODES], *pointers[SCENE_NODES];
};

struct scene {
	struct survey survey;
	struct conf_cluster conf;
	Pb__NodeStatus nodes[SCENE_NODES + 1]; /* by id */
	Pb__StoreVersion stores[SCENE_NODES + 1];
};

/* "hN:1", which lasts. */
char *scene_address(size_t n);

/*
 * What a letter stands for:
 *
 *   u      an untouched store
 *   l, m   two lone stores with events
 *   1..9   stores of one cluster of 0.3, so far advanced
 *   0      one of that cluster's that was still being copied
 *   A..C   logs of one KurrentDB cluster, so long
 *   D      its deposed leader's: longer, but of an earlier epoch
 *   X      a log of another KurrentDB
 */
Pb__StoreVersion scene_store(char letter);

/*
 * Nodes without a cluster, each with such a store; '.' is a silent one.  All of
 * them are in "nodes".
 */
void scene_begin(struct scene *, const char *stores);

/*
 * A cluster that has had its voters, of an untouched store.  By their ids, 'v'
 * is a voter, 's' may become one, 'r' never votes, and '.' is no member.
 */
Pb__Cluster *scene_cluster(
    struct scene_cluster *, uint64_t id, const char *members);

#endif
