/*
 * scavenge_schedule - the schedule for scavenges, and how far its cycle is.
 *
 * Both are events in the streams that KurrentDB uses for them, so every node
 * has them, and a migrated store keeps its schedule.  A cycle lasts until one
 * pass has ended, however often that is paused or interrupted.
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

enum schedule_step {
	SCHEDULE_STARTED,
	SCHEDULE_COMPLETED,
	SCHEDULE_PAUSING, /* the master has yet to stop the pass */
	SCHEDULE_PAUSED,
	SCHEDULE_RESUMED,
	SCHEDULE_STEPS
};

struct scavenge_schedule {
	bool has_schedule;
	struct cron cron;
	uint64_t position;       /* of the schedule's event */
	enum schedule_step step; /* the last; COMPLETED if there is none */
	bool is_in_cycle;
	int64_t changed; /* ticks: the last step, or change of the schedule */
	int64_t version; /* that the next step expects */
};

/* A txn_body_f.  A schedule that is not valid counts as none. */
enum err scavenge_schedule_read(struct txn *, void *state);

/*
 * Ticks from now until the next cycle; if paused, as if it were resumed now.
 * 0: one is due, or has begun.  -1: there is no schedule.
 */
int64_t scavenge_schedule_delay(const struct scavenge_schedule *, int64_t now);

/* Returns as own_event_write(). */
enum err scavenge_schedule_set(struct store *, const struct cron *);

/* Likewise.  ERR_WRONG_VERSION: the state has changed since it was read. */
enum err scavenge_schedule_record(
    struct store *, const struct scavenge_schedule *, enum schedule_step);

#endif
