/*
 * scavenge_history - the events by which KurrentDB's clients follow a scavenge.
 *
 * The stream $scavenges-ID has $scavengeStarted and then $scavengeCompleted,
 * and $scavenges has a link to each.  Only the master scavenges, one pass at a
 * time, so the newest link says whether a record is still open.  That is how
 * the next master or agent finds a pass that was interrupted.
 *
 * Both functions return as own_event_read() and own_event_write().
 */
#ifndef CLUSTER_AGENT_JOBS_SCAVENGE_HISTORY_H
#define CLUSTER_AGENT_JOBS_SCAVENGE_HISTORY_H

#include "lib/err.h"

struct scavenger_pass;
struct store;

/* Open the record of a pass.  One that is still open ends as interrupted. */
enum err scavenge_history_open(struct store *, const struct scavenger_pass *);

/*
 * Complete the open record, if there is one, with the result of this pass.
 * NULL: it was interrupted.  After a failure it is safe to call this again.
 */
enum err scavenge_history_close(struct store *, const struct scavenger_pass *);

#endif
