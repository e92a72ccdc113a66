/*
 * gossip - the document of /gossip: who is in the cluster.
 *
 * The fields are the reference's, and in JSON also KurrentDB's; those for
 * things that Rill does not have say 0.  The internal TCP address is "listen",
 * at which agents talk to each other; clients have no use for it.
 */
#ifndef FCGI_HTTP_ROUTES_GOSSIP_H
#define FCGI_HTTP_ROUTES_GOSSIP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fcgi/http/media.h"
#include "fcgi/service/members.h"
#include "lib/config/conf.h"

struct buf;

struct gossip {
	const struct member *members;
	size_t n;
	struct slice url; /* of the node that answers */
	enum conf_state_names names;
	bool has_secure_replication;
	/* Where this client reaches each member; NULL: at its url. */
	const struct host_port *endpoints;
};

/* Append it in one of the types of media_gossip. */
void gossip_print(struct buf *, const struct gossip *, enum media);

#endif
