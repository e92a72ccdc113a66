/*
 * banner - what rill prints once the node serves.
 */
#ifndef LAUNCHER_BANNER_H
#define LAUNCHER_BANNER_H

#include "store/process/role.h"

struct plan;

/* How to connect, and how open the node is. */
void banner_print(const struct plan *);

/* For gRPC clients; in the arena.  It has a password only if rill knows it. */
const char *banner_connection_string(const struct plan *);

/* Zeroed at first; it keeps the role file mapped until the process exits. */
struct announcer {
	struct role *role;
	const char *endpoint;
	enum role_kind announced;
};

/*
 * Call this regularly.  From when the node is live, it logs each new role in
 * the words that test set-ups for KurrentDB wait for.
 */
void banner_announce_role(struct announcer *, const struct plan *);

#endif
