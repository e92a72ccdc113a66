/*
 * peers - the other nodes: where they are, and what they last said.
 *
 * There is a thread for each address, which keeps a connection to it and only
 * sends.  Whatever the other node sends comes over its own connection.  Frames
 * to a node that is not connected are dropped, as Raft allows.  Names are
 * looked up by one more thread, again and again, so that nothing here waits for
 * DNS.  A connection ends when its name no longer has that address.
 *
 * Any thread may call these functions.  The peers are never freed.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_PEERS_H
#define CLUSTER_AGENT_MEMBERSHIP_PEERS_H

#include <stdbool.h>
#include <stdint.h>

#include "cluster-agent/membership/cluster_view.h"
#include "lib/config/text.h"
#include "lib/err.h"

struct channel;
struct conf_cluster;
struct peers;
struct tls;

/* Connect to the nodes of the settings.  tls may be NULL. */
struct peers *peers_start(const struct conf_cluster *, struct tls *);

/* Also connect to this HOST:PORT, until it was not wanted for minutes. */
void peers_want(struct peers *, const char *address);

/* The same for an address that one of the seeds has led to. */
void peers_want_seed(struct peers *, const char *address);

/* This node's status; the others get it if it has changed, or is due again. */
void peers_announce(struct peers *, const Pb__NodeStatus *);

/* Another node's status has come.  False: it is malformed. */
bool peers_note(struct peers *, struct slice status);

/* Whether a node at another address has claimed this node's id. */
enum peers_twin { PEERS_NO_TWIN, PEERS_TWIN_WAITS, PEERS_TWIN_IS_MEMBER };
enum peers_twin peers_twin(struct peers *);

/* After the first peers_announce().  The caller calls cluster_view_fini(). */
void peers_view(struct peers *, struct cluster_view *);

/* False: the node has not been heard. */
bool peers_url(struct peers *, uint64_t id, char url[CONF_TEXT_MAX + 1]);

/* How long ago its last status came.  INT64_MAX: none has. */
int64_t peers_silence_ms(struct peers *, uint64_t id);

/* How many nodes with "votes" are heard now, this one included. */
size_t peers_count_voters(struct peers *);

/* Whether a frame to this node would be sent, and not dropped at once. */
bool peers_can_send(struct peers *, uint64_t id);

/* For how long a node that was heard has not been connected; else 0. */
int64_t peers_disconnected_ms(struct peers *, uint64_t id);

/*
 * Call a function for each of the "nodes" and seeds at which something answers,
 * but handshakes keep failing.  It must not call the peers.
 */
typedef void peers_address_f(void *arg, const char *address);
void peers_each_stranger(struct peers *, peers_address_f *, void *arg);

/* Queue a FRAME_RAFT.  Never waits. */
void peers_send(struct peers *, uint64_t id, const Pb__RaftMessage *);

/* Open a connection for requests.  The errors are those of transport_dial(). */
enum err peers_dial(
    struct peers *, uint64_t id, struct channel *, int64_t deadline);

#endif
