/*
 * certificate_checks - the problems of a node's certificates: those that
 * expire, and files that the gateway or the agent cannot load.
 *
 * The gateway may run as another user, with passwords in its own environment.
 * What the agent therefore cannot read is skipped.
 */
#ifndef CLUSTER_AGENT_JOBS_CERTIFICATE_CHECKS_H
#define CLUSTER_AGENT_JOBS_CERTIFICATE_CHECKS_H

#include <openssl/x509.h>
#include <stdint.h>

struct agent;
struct problems;

/*
 * The roots of the section "tls", until their files change.  They may be all of
 * the system's, which take a quarter of a second to read.  Starts as {0}.
 */
struct root_cache {
	STACK_OF(X509) * roots;
	uint64_t stamp;
};

void root_cache_fini(struct root_cache *);

/* Add them to the list. */
void certificate_checks_run(
    struct problems *, const struct agent *, struct root_cache *);

#endif
