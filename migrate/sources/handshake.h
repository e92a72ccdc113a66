/*
 * handshake - the first requests to the source server.
 *
 * If they fail, the same nodes and ports are asked which protocols they do
 * speak, without a password, and the user is told what to type instead.
 */
#ifndef MIGRATE_SOURCES_HANDSHAKE_H
#define MIGRATE_SOURCES_HANDSHAKE_H

#include <stdint.h>

#include "lib/err.h"

struct ctl_address;
struct ctl_http;

/*
 * Open a connection; to a cluster by gRPC one that knows all nodes, the leader
 * first.  If no node answers it is tried again for timeout_ms, see
 * ctl_http_retry().  Returns what ctl_http_call() does; failures are reported.
 * The caller closes the connection either way.
 */
enum err handshake_open(
    struct ctl_http **, const struct ctl_address *, int64_t timeout_ms);

#endif
