/*
 * scavenger - when the store is scavenged: now and then, or when asked for.
 *
 * Its job makes one pass at a time.  A pass that was asked for ends
 * with a purge (purger.h).  Between passes the job fills tables that came
 * later (upgrade.h), and does its part of other purges.
 *
 * What the last pass did stands in the file `scavenged` of the data folder, as
 * a line of JSON; the file's time is when it did it, so that a node that is
 * started often is scavenged nevertheless.
 */
#ifndef CLUSTER_AGENT_JOBS_SCAVENGER_H
#define CLUSTER_AGENT_JOBS_SCAVENGER_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/guid.h"
#include "store/maintenance/scavenge.h"

struct background_job;
struct cluster;
struct env;
struct json_t; /* jansson's */
struct purger;
struct reclaimer;
struct role;
struct scavenger;
struct store;

/* When work is done that nobody asks for, and where passes are recorded. */
struct scavenger_plan {
	unsigned history_days;    /* how long the history keeps a pass */
	unsigned int every_hours; /* from one to the next; 0: never */
	bool yields_to_schedule;  /* or to a pause: see scavenge_schedule.h */
	int64_t grace_ms;         /* from the start, in which none begins */
	struct reclaimer *reclaimer; /* NULL: no segment is rewritten */
	struct store *history;       /* see scavenge_history.h; NULL: nowhere */
	struct purger *purger;       /* NULL: nothing is purged */
	struct cluster *cluster;     /* NULL: the node is alone */
};

/* Only a master scavenges; without a role it is one.  All must stay. */
struct scavenger *scavenger_new(
    struct env *, const char *dir, struct scavenger_plan, struct role *);

void scavenger_free(struct scavenger **);

/* For the job, whose argument is the scavenger. */
enum err scavenger_step(struct background_job *);
void scavenger_interrupt(void *scavenger);

/* Whether this node is the one that scavenges. */
bool scavenger_is_master(const struct scavenger *);

/* Whether a pass may begin that nobody has asked for just now. */
bool scavenger_may_schedule(const struct scavenger *);

/* How a pass gets on. */
struct scavenger_pass {
	uint64_t number;            /* counted from the agent's start */
	char id[GUID_TEXT_LEN + 1]; /* unique across nodes and restarts */
	bool is_recorded;           /* in the history */
	unsigned history_days;      /* for so long */
	bool must_purge;            /* see scavenger_ask() */
	bool removes_aside;         /* that purge does: see purger.h */
	bool is_sync_only;          /* it only compacts, as a replica may */
	int throttle_percent;       /* of the time that it works; 0: all */
	uint64_t asker;             /* the node whose client asks; 0: this */
	bool is_joined;             /* see scavenger_ask() */
	bool is_over;
	bool was_interrupted; /* by a stop of the agent, or a failover */
	bool is_cancelled;
	enum err outcome; /* if it is over */
	struct scavenge did;
};

/*
 * Begin a pass, without waiting for it.  The caller sets the members from
 * is_recorded to asker; the rest is filled in.  ERR_TAKEN: there is
 * one already, which is then recorded if asked.  Another follows it if it does
 * not purge, or with pass->must_purge.  ERR_BUSY: see scavenger_hold().
 * ERR_DISK_FULL: see disk_space_allows_upkeep().  ERR_NOT_MASTER.  The errors
 * of purger_request().  ERR_READ_ONLY: the store takes no writes, and the pass
 * is for more than a purge of what has been erased or removed.
 *
 * Operators scavenge one node after the other.  So a node that has not asked
 * for the running pass yet joins it, with ERR_TAKEN and pass->is_joined: the
 * pass then goes over the store once more, and so removes all that is hidden by
 * now.  A pass that nobody asked for counts as this node's.
 */
enum err scavenger_ask(struct scavenger *, struct scavenger_pass *pass);

/*
 * Have the running pass end after its current transaction, with
 * ERR_UNAVAILABLE; what it has removed stays removed.  id names it, or is NULL
 * for whichever runs; *pass gets it.  False: no such pass is running.
 */
bool scavenger_cancel(
    struct scavenger *, const char *id, struct scavenger_pass *pass);

/*
 * How the pass named by pass->number, one of the last two, gets on: waits at
 * most ms milliseconds for it to be over.
 */
void scavenger_look(
    struct scavenger *, struct scavenger_pass *pass, int64_t ms);

/*
 * Let no pass begin until it is released as often as held.  One that has begun
 * goes on: scavenger_rests() waits for its end, at most ms milliseconds.
 */
void scavenger_hold(struct scavenger *);
void scavenger_release(struct scavenger *);
bool scavenger_rests(struct scavenger *, int64_t ms);

/*
 * {"running": null or an object, "last": likewise}; the caller's to drop.  The
 * objects are those of scavenge_report_pass().  Passes before the agent's start
 * are not known.  "running" has "isJoinable", true, if the asker would join it.
 */
struct json_t *scavenger_status(struct scavenger *, uint64_t asker);

/* How long ago the last pass ended.  INT64_MAX: there was none. */
int64_t scavenger_last_age_ms(struct scavenger *);

#endif
