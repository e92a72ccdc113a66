/*
 * switch_status - how following or mirroring another server is going.
 *
 * Whoever does that work on the master keeps it in a document of
 * store/bdb/tables/switchover.h, so every member can show it, and a stop is
 * remembered.
 */
#ifndef STORE_PROCESS_SWITCH_STATUS_H
#define STORE_PROCESS_SWITCH_STATUS_H

#include <stdbool.h>
#include <stdint.h>
#include <sysexits.h>

#include "store/bdb/tables/switchover.h"

#define SWITCH_SENTENCE_SIZE 800

/* The document with the peer's login, and the name that its seals have. */
#define SWITCH_LOGIN      "login"
#define SWITCH_LOGIN_SEAL "$switch"

/* The document of `rillctl switch over`, which describes it. */
#define SWITCH_OVER "over"

/* The exit status by which the service stops for good, after it has said why.
 */
#define SWITCH_EXIT_STOPPED EX_PROTOCOL

/* A status is written at least this often, and is stale after three misses. */
#define SWITCH_HEARTBEAT_MS 30000

struct switch_status {
	uint64_t lag_events;  /* may be an estimate */
	int64_t lag_ms;       /* the age of the oldest event that waits */
	uint64_t differences; /* streams */
	double compared;      /* the share of all streams, from 0 to 1 */
	uint64_t rate;        /* events a second */
	bool is_checking;     /* before it copies; the lag is not known yet */
	bool is_waiting;      /* it cannot go on, and tries again by itself */
	bool is_stopped;      /* for good, until a person acts */
	/* Why it waits or has stopped, or else a remark.  No event's data. */
	char sentence[SWITCH_SENTENCE_SIZE];
};

/* Times are in ticks. */
struct switch_report {
	struct switchover state;
	struct switch_status status;
	int64_t written;      /* 0: there is no status, and it is all zero */
	int64_t behind_since; /* it has waited, or lagged by a minute; 0: no */

	/* `switch over` has opened the store, and not done what follows. */
	bool is_unfinished;
	int64_t unfinished_since;
};

/* From the best to the worst. */
enum switch_health {
	SWITCH_IDLE, /* the phase needs no service */
	SWITCH_RUNNING,
	SWITCH_CHECKING,
	SWITCH_WAITING,
	SWITCH_STALE, /* the figures are old */
	SWITCH_STOPPED
};

static inline bool
switch_phase_has_service(enum switch_phase phase)
{
	return phase == SWITCH_FOLLOWING || phase == SWITCH_MIRRORING;
}

/* A txn_body_f for a struct switch_report.  Errors are the table's. */
enum err switch_report_get(struct txn *, void *report);

/*
 * A txn_body_f that stores the report's status, and sets its times.  It does
 * nothing if the store is in another phase than the report, or has stopped.
 */
enum err switch_report_put(struct txn *, void *report);

/* Forget the status, even a stop. */
enum err switch_report_clear(struct txn *);

enum switch_health switch_report_health(const struct switch_report *);

/* Whether nothing is unfinished, lags or differs. */
bool switch_report_is_well(const struct switch_report *);

/* What a person can do next, in a sentence; "": nothing. */
const char *switch_report_advise(const struct switch_report *);

/* The document of GET /switch, for the caller to drop: see openapi.json. */
struct json_t *switch_report_describe(const struct switch_report *);

/* As in "turning_back". */
const char *switch_phase_name(enum switch_phase);

#endif
