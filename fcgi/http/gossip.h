/*
 * gossip - the document of /gossip: who is in the cluster.
 *
 * The fields are the reference's; those for things that Rill does not have say
 * 0.  As the internal TCP address stands "listen", at which agents talk to each
 * other; clients have no use for it.
 */
#ifndef FCGI_HTTP_GOSSIP_H
#define FCGI_HTTP_GOSSIP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fcgi/http/media.h"
#include "store/base/slice.h"

struct buf;

/* Where clients of the TCP protocol reach a node; a port of 0: they do not. */
struct gossip_tcp {
	struct slice host;
	int64_t port, secure_port;
};

enum gossip_state {
	GOSSIP_UNKNOWN, /* it does not serve, as far as is known */
	GOSSIP_MASTER,
	GOSSIP_REPLICA,
	GOSSIP_READ_ONLY /* a replica that does not vote */
};

struct gossip_member {
	struct slice listen; /* HOST:PORT; empty: the node is alone */
	struct slice url;    /* what clients call it; empty: not known */
	struct gossip_tcp tcp;
	enum gossip_state state;
	bool is_alive;
	int64_t seen;     /* when that was known, in ticks */
	int64_t position; /* of its last event, -1: none, or not known */
	int64_t priority;
};

struct gossip {
	const struct gossip_member *members;
	size_t n;
	struct slice url; /* of the node that answers */
};

/* Where scheme://host[:port][/path] leads, which is well-formed. */
struct gossip_endpoint {
	struct slice host; /* without brackets */
	int64_t port;
};
struct gossip_endpoint gossip_endpoint(struct slice url);

/* That of its url; of a member without one, the host of listen and port 0. */
struct gossip_endpoint gossip_member_endpoint(const struct gossip_member *);

/* Append it in one of the types of media_gossip. */
void gossip_print(struct buf *, const struct gossip *, enum media);

#endif
