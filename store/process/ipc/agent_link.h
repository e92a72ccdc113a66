/*
 * agent_link - a process's connections to its own agent, which alone talks to
 * the other nodes of a cluster.
 *
 * DATA/cluster.socket carries the frames of channel.h, one request and its
 * reply at a time.  Threads may share a link: each call has a connection to
 * itself.
 *
 * FRAME_PROPOSE and its reply carry a struct txn_proposal:
 *
 *   step + 1  1 | index 8 | term 8 | digest 8 | position 8  | rows
 *   outcome 1   | index 8 | term 8 | digest 8 | commit_ms 8 | pending rows
 *
 * agent_link.c lists the outcomes.
 */
#ifndef STORE_PROCESS_IPC_AGENT_LINK_H
#define STORE_PROCESS_IPC_AGENT_LINK_H

#include <stddef.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/err.h"
#include "lib/slice.h"

/* What the agent may add to a timeout for a distant master. */
#define AGENT_LINK_MAX_DISTANCE_MS 12000

struct agent_link;
struct txn_proposal;

/* dir is the data folder, and must stay.  Nothing is connected yet. */
struct agent_link *agent_link_new(const char *dir);
void agent_link_free(struct agent_link **);

/* End all calls that wait for a reply just now, with ERR_NOT_ACKED. */
void agent_link_interrupt(struct agent_link *);

/* A txn_propose_f, whose arg is the link. */
enum err agent_link_propose(void *link, struct txn_proposal *);

/*
 * Have the agent pass a request of forward_msg.h to the master, and add the
 * reply to the buf.  ERR_NO_MASTER: it was not sent.  ERR_NOT_ACKED: it may
 * have been, and no reply came.  ERR_NO_MEMORY.
 */
enum err agent_link_forward(
    struct agent_link *, struct slice request, struct buf *reply);

/* For the agent. */

/* How long it may wait for other nodes with a request of this size, in ms. */
int64_t agent_link_timeout(size_t bytes);

/* The rows are borrowed from the request.  False: it is malformed. */
bool agent_link_read_proposal(struct txn_proposal *, struct slice request);

/*
 * Add the reply to a proposal, and free its pending rows.  e is an error of
 * txn_propose_f.
 */
void agent_link_add_outcome(
    struct buf *reply, struct txn_proposal *, enum err e);

#endif
