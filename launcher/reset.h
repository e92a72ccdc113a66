/*
 * reset - makes a temporary store a new one, at the same address.
 *
 * Every process that knows anything of the store is ended, so no cache can be
 * forgotten.  Their successors load meanwhile, and wait until the folder is
 * empty (store/process/ipc/reset_link.h).  lighttpd and the gateway stay, and
 * so do the connections of HTTP and gRPC clients.  Node.js takes too long to
 * start, so the projector stays too, as long as it has been dormant.
 *
 * The worker that was asked cannot reply, so it hands over its connection.
 */
#ifndef LAUNCHER_RESET_H
#define LAUNCHER_RESET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "launcher/plan.h"

/* In the run folder: the projector makes it before it reads the store. */
#define RESET_PROJECTOR_WOKE "projector.woke"

#define RESET_MAX_MEMBERS (2 * (PLAN_MAX_WORKERS + 1))
#define RESET_MAX_ASKERS  64

struct child;

struct reset_member {
	int fd;
	pid_t pid;
	bool is_worker; /* otherwise the agent */
	bool has_entered;
};

struct reset_asker {
	int link, client;
	char *reply;
	size_t n;
};

enum reset_step { RESET_IDLE, RESET_ENDING, RESET_STARTING };

struct reset {
	const struct plan *plan;
	struct child *agent, *connector, *projector;
	const struct child *lighttpd, *gateway;

	int listener; /* -1: the store cannot be reset */
	enum reset_step step;
	int64_t begun_ms;
	bool must_replace_agent;
	pid_t killed[3]; /* groups of the agent and the sidecars; 0: gone */
	struct reset_member members[RESET_MAX_MEMBERS];
	struct reset_asker askers[RESET_MAX_ASKERS];
	int nmembers, naskers;
	int nserved; /* the first askers, for whom the store was emptied */
};

/* Once the first members are set, and before a child starts.  Dies if it
 * cannot. */
void reset_init(struct reset *);

/*
 * Call it when the listener is readable or a child has ended, and every
 * millisecond unless the step is RESET_IDLE.  False, and logged: the folder
 * cannot be emptied, so the node must stop.
 */
bool reset_advance(struct reset *);

/* Whether a probe would be answered, and not wait for reset_advance(). */
bool reset_has_workers(const struct reset *);

/* Whether a process that it has killed still exists; the caller reaps them. */
bool reset_has_dying(struct reset *);

/* When the node stops: give up a reset, and let nobody wait any longer. */
void reset_fini(struct reset *);

#endif
