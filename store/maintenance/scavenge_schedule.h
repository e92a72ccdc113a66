/*
 * scavenge_schedule - the schedule for scavenges, and how far its cycle is.
 *
 * Both are events in the streams that KurrentDB uses for them, so every node
 * has them, and a store that was moved in keeps its schedule.  A cycle lasts
 * until one pass has ended, however often that is paused or interrupted.
 * cluster-agent/jobs/scavenge_timer.h acts on it.
 */
#ifndef STORE_MAINTENANCE_SCAVENGE_SCHEDULE_H
#define STORE_MAINTENANCE_SCAVENGE_SCHEDULE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/cron.h"
#include "lib/err.h"

struct store;
struct txn;

enum auto_scavenge_step {
	AUTO_SCAVENGE_STARTED,
	AUTO_SCAVENGE_COMPLETED,
	AUTO_SCAVENGE_PAUSING, /* the master has yet to stop the pass */
	AUTO_SCAVENGE_PAUSED,
	AUTO_SCAVENGE_RESUMED,
	AUTO_SCAVENGE_STEPS
};

struct auto_scavenge {
	bool has_schedule;
	struct cron schedule;
	uint64_t position;            /* of the schedule's event */
	enum auto_scavenge_step step; /* the last; COMPLETED if there is none */
	bool is_in_cycle;
	int64_t changed; /* ticks: the last step, or change of the schedule */
	int64_t version; /* that the next step expects */
};

/* A txn_body_f.  A schedule that is not valid counts as none. */
enum err auto_scavenge_read(struct txn *, void *state);

/*
 * Ticks from now until the next cycle; if paused, as if it were resumed now.
 * 0: one is due, or has begun.  -1: there is no schedule.
 */
int64_t auto_scavenge_delay(const struct auto_scavenge *, int64_t now);

/* Returns as own_event_write(). */
enum err auto_scavenge_configure(struct store *, const struct cron *);

/* Likewise.  ERR_WRONG_VERSION: the state has changed since it was read. */
enum err auto_scavenge_record(
    struct store *, const struct auto_scavenge *, enum auto_scavenge_step);

#endif
