/*
 * operations - what members of $admins and $ops can have the node's agent do.
 *
 * These fail with ERR_DENIED for other clients, and with ERR_UNAVAILABLE if the
 * agent refuses or does not answer.
 */
#ifndef FCGI_SERVICE_OPERATIONS_H
#define FCGI_SERVICE_OPERATIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/guid.h"
#include "lib/slice.h"
#include "store/process/ipc/control.h"

struct request;

/* How long the agent may take to answer, and if it has to ask other nodes. */
#define OPERATIONS_TIMEOUT_MS         5000
#define OPERATIONS_CLUSTER_TIMEOUT_MS 20000

bool operations_check_right(struct request *);

/* Log the agent's reason for a refusal, and fail with it.  Returns false. */
bool operations_refuse(struct request *, const char *why);

struct operations_pass {
	char id[GUID_TEXT_LEN + 1];
	bool is_new; /* false: this node had been asked for it before */
};

/*
 * Start scavenging, unless a pass is running.  If pass is not NULL, it gets
 * that pass, which clients can then follow in the stream $scavenges-ID.  A
 * replica passes this on to the master, and likewise a stop.
 */
bool operations_scavenge(struct request *, struct operations_pass *pass);

/* The same with options, which a pass that is running ignores. */
struct scavenge_options {
	bool is_sync_only;    /* remove nothing; compact this node's tables */
	int throttle_percent; /* of the time to work, 1 to 100; 0: not given */
};
bool operations_scavenge_with(
    struct request *, struct scavenge_options, struct operations_pass *);

/*
 * Stop the pass that has this id, or the "current" one.  ERR_NO_SCAVENGE: it is
 * not running.
 */
bool operations_stop_scavenge(
    struct request *, struct slice id, struct operations_pass *);

/* The pass that is running, or else the last since the agent started. */
struct operations_latest {
	char id[GUID_TEXT_LEN + 1]; /* "": there is none */
	bool is_running;
	const char *result; /* KurrentDB's word; static */
	/* Why a replica shows only its own passes; or "". */
	char master_error[CONTROL_WHY_SIZE];
};

/*
 * Neither checks a right, or fails the request.  They return as control_ask().
 * On a replica, the first includes the master's passes; the second asks no
 * other node.
 */
enum err operations_latest_scavenge(
    const struct request *, struct operations_latest *);
enum err operations_own_scavenge(
    const struct request *, int timeout_ms, struct operations_latest *);

/* Stop the agent, and with it all that rill(1) has started. */
bool operations_shut_down(struct request *);

/*
 * Hand over the master role; set the node's priority.  As in KurrentDB, both
 * succeed where there is nothing to do: on a replica, or on a lone node.
 */
bool operations_resign(struct request *);
bool operations_set_priority(struct request *, int32_t priority);

#endif
