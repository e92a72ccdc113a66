/*
 * ignored_policies - stored events that were meant to change the stream
 * policies, and do not.
 *
 * HTTP refuses most of them.  gRPC, TCP, imports and moves store them, as
 * KurrentDB does.  One counts until a newer event has done what it was to do.
 */
#ifndef STORE_ACCESS_IGNORED_POLICIES_H
#define STORE_ACCESS_IGNORED_POLICIES_H

#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"

#define IGNORED_POLICIES_MAX 16

struct txn;

/* At most one of each stream.  The texts are static. */
struct ignored_policies {
	struct ignored_policy {
		const char *stream, *why;
		int64_t number;
		int64_t created; /* in ticks */
	} all[IGNORED_POLICIES_MAX];
	size_t n;
};

/* A txn_body_f that fills them in.  ERR_CORRUPT, and the errors of txn.h. */
enum err ignored_policies_read(struct txn *, void *ignored_policies);

#endif
