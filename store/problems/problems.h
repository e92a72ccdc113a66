/*
 * problems - the one list of what is wrong with a node and needs a person.
 *
 * The agent makes the list (cluster-agent/jobs/problem_watch.h).  rillctl
 * status, GET /problems, the web UI and /metrics show it, and
 * monitoring/alerts.yml has a rule for each kind.  Nothing of it is stored, so
 * it needs no room on the disk, and no purge.
 */
#ifndef STORE_PROBLEMS_PROBLEMS_H
#define STORE_PROBLEMS_PROBLEMS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/slice.h"

#define PROBLEMS_MAX_OF_A_KIND 1000 /* further ones are left out */

/* In the order in which they are listed. */
enum problem_kind {
	PROBLEM_AGENT_SILENT,
	PROBLEM_NOT_SERVING, /* only rillctl, on the node, can show it */
	PROBLEM_CHECK_FAILED,
	PROBLEM_DAMAGED,
	PROBLEM_DISK_NEARLY_FULL,
	PROBLEM_LOCKS_LOCAL,
	PROBLEM_CONFLICT,
	PROBLEM_NO_ROLE,
	PROBLEM_STALLED,
	PROBLEM_MEMBER_STALLED,
	PROBLEM_MEMBER_UNREACHABLE,
	PROBLEM_MEMBER_DIFFERS,
	PROBLEM_SET_ASIDE,
	PROBLEM_BACKUP_INCOMPLETE,
	PROBLEM_BACKUP_LATE,
	PROBLEM_BACKUP_FAILING,
	PROBLEM_BACKUP_OFF,
	PROBLEM_BACKUP_NOT_MAIN,
	PROBLEM_BACKUP_SHARED,
	PROBLEM_BACKUP_OVERDUE,
	PROBLEM_BACKUP_MISPLACED,
	PROBLEM_SWITCH_STOPPED,
	PROBLEM_SWITCH_SILENT,
	PROBLEM_SWITCH_BEHIND,
	PROBLEM_SWITCH_DIFFERS,
	PROBLEM_CERTIFICATE_UNUSABLE,
	PROBLEM_CERTIFICATE_EXPIRING,
	PROBLEM_ISSUER_FAILING,
	PROBLEM_ISSUER_UNRESTRICTED,
	PROBLEM_POLICY_IGNORED,
	PROBLEM_JOB_FAILING,
	PROBLEM_MESSAGES_PARKED,
	PROBLEM_GROUP_STALLED,
	PROBLEM_PROJECTION_FAULTED,
	PROBLEM_PROJECTION_STALLED,
	PROBLEM_INDEX_STALLED,
	PROBLEM_INDEX_FAILING,
	PROBLEM_CONNECTOR_MISCONFIGURED,
	PROBLEM_CONNECTOR_FAILING,
	PROBLEM_CONNECTOR_STALLED,
	PROBLEM_CONNECTOR_WARNING,
	PROBLEM_REBUILD_FAILING,
	PROBLEM_KINDS
};

/* The slices may be empty, and may hold any bytes. */
struct problem {
	enum problem_kind kind;
	struct slice name;   /* of the projection, the member, and so on */
	struct slice stream; /* of a group */
	int64_t since;       /* in ticks; 0: unknown */
	struct slice cause;
	const char *advice; /* NULL: that of its kind */
};

/* Starts as {0}. */
struct problems {
	/*
	 * Objects with the members of struct problem, where "kind" is a name.
	 * Each fits a line of the control socket.  May be NULL.
	 */
	json_t *items;
	unsigned int counts[PROBLEM_KINDS];
};

/* It is copied, and texts that are too long are cut. */
void problems_add(struct problems *, const struct problem *);

/* Add another list's item.  One of an unknown kind is left out. */
void problems_add_item(struct problems *, const json_t *item);

void problems_fini(struct problems *);

/* How much of the list a caller may see. */
enum problem_sight {
	PROBLEM_SEES_KINDS, /* each kind once, without names or causes */
	PROBLEM_SEES_NAMES, /* all but the causes that can quote events */
	PROBLEM_SEES_ALL
};

/* The document of GET /problems, for the caller to drop: see openapi.json. */
json_t *problems_describe(const struct problems *, enum problem_sight);

/* Why a started connector waits for a user-defined index, or NULL. */
struct connector;
struct store;
const char *problems_explain_index_wait(
    struct store *, const struct connector *);

/* As in "member_stalled". */
const char *problem_kind_name(enum problem_kind);

/* The label in /metrics for the names of this kind, as in "projection". */
const char *problem_kind_label(const char *kind_name);

#endif
