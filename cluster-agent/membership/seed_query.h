/*
 * seed_query - asking nodes' HTTP ports for their replication addresses.
 *
 * The response of /info is only a hint, because the connection to that address
 * is authenticated by itself.  So the server's certificate is not checked, and
 * no credentials are sent.  No proxy is used, and no redirect is followed.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_SEED_QUERY_H
#define CLUSTER_AGENT_MEMBERSHIP_SEED_QUERY_H

#include <stdbool.h>
#include <stddef.h>

#include "cluster-agent/transport/transport.h"
#include "lib/config/text.h"

#define SEED_QUERY_MAX 32

struct seed_query {
	char address[TRANSPORT_TEXT_SIZE]; /* IP:PORT, from the caller */
	bool is_found;
	char result[CONF_TEXT_MAX + 1]; /* HOST:PORT, or why there is none */
};

/*
 * Ask up to SEED_QUERY_MAX addresses of a seed, HOST:PORT, all at once.  That
 * takes a few seconds at most.
 */
void seed_query_run(
    const char *seed, bool is_https, struct seed_query *, size_t n);

#endif
