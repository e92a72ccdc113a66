/*
 * mastership - whether this node is the master, and what it tells the others.
 *
 * The library elects a node.  That is the master once no other can believe to
 * be it, and for as long as more than half of the nodes say that they follow
 * it: tenure.h has the rule, and peers.h asks them.  What came of it is told to
 * the node's own processes, and to other nodes when they ask.
 */
#ifndef CLUSTER_AGENT_MASTERSHIP_H
#define CLUSTER_AGENT_MASTERSHIP_H

#include <stdbool.h>
#include <stddef.h>

#include "cluster-agent/peers.h"
#include "store/base/slice.h"

struct buf;
struct conf;
struct env;
struct group_state;
struct mastership;
struct role;
struct tail;

/*
 * The conf must stay.  It is never freed: the keeper and the library's threads
 * use it until the process ends.
 */
struct mastership *mastership_new(const struct conf *, struct peers *);

/*
 * To be called in the main thread, before replication starts, which brings
 * requests.
 */
void mastership_begin(
    struct mastership *, struct env *, struct role *, struct tail *);

/* This node is in the group: ask the others, until mastership_end(). */
void mastership_meet_peers(struct mastership *);

/*
 * Decide what this node is, from what the library says now.  Without its tables
 * a node that was elected is nothing yet.  False: the node was elected before,
 * and is no longer, so the agent has to begin anew.
 */
bool mastership_decide(
    struct mastership *, const struct group_state *, bool has_tables);

/* Say that this node is nothing.  Others are still answered. */
void mastership_end(struct mastership *);

/* Answer a pulse, see pulse_msg_is(); what is none gets no answer. */
void mastership_answer(
    struct mastership *, struct slice request, struct buf *answer);

/* Whether the library has made this node master.  Never waits. */
bool mastership_is_elected(struct mastership *);

/* Whether this node is the master; and whether it knows one, or is it. */
bool mastership_is_master(struct mastership *);
bool mastership_knows_master(struct mastership *);

/* As peers_look(), but also of this node. */
bool mastership_look(struct mastership *, size_t node, struct peer_view *);

/* Tell the others whether this node could be master, see struct pulse. */
void mastership_note_able(struct mastership *, bool is_able);

#endif
