/*
 * member_releases - which release each member runs, also while it is down.
 *
 * A member's last status counts.  If this agent has had none, the row of
 * store/bdb/tables/releases.h does, which the master keeps current.  So a
 * member that is down blocks only what it was never seen to understand.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_MEMBER_RELEASES_H
#define CLUSTER_AGENT_MEMBERSHIP_MEMBER_RELEASES_H

#include "cluster-agent/membership/cluster_view.h"
#include "lib/err.h"

struct env;
struct store;

/* For the coordinator: tell the node's processes who the oldest member is. */
void member_releases_publish(
    struct role *, struct env *, const struct cluster_view *);

/*
 * For the master: write the row if the view has news.  The errors are those of
 * transaction_write().
 */
enum err member_releases_record(struct store *, const struct cluster_view *);

#endif
