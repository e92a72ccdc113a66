/*
 * ancestry - the proof that a leader's store has grown out of this node's.
 *
 * A copy replaces a store only after this proof.  Otherwise the store may have
 * events that exist nowhere else.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_ANCESTRY_H
#define CLUSTER_AGENT_MEMBERSHIP_ANCESTRY_H

#include "protocol/cluster.pb-c.h"
#include "store/process/ipc/channel.h"

struct join;
struct store;

/*
 * Ask that cluster's leader at the other end, if the store is of a kind that
 * can be proved; for others bootstrap_may_replace() has the last word.
 * ERR_DENIED: there is no proof.  ERR_UNAVAILABLE: no answer; logged.  Also the
 * errors of txn_run_once().
 */
enum err ancestry_prove(
    struct channel *, const struct join *, const Pb__Cluster *);

/* Answer a FRAME_ANCESTRY in the buf, and return the kind of the reply. */
enum frame_kind ancestry_serve(
    struct store *, struct slice request, struct buf *reply);

#endif
