/*
 * operator - the person with rillctl.
 *
 * They do one thing at a time, on a thread.  The calls that begin something
 * return false while they are busy.
 */
#ifndef TESTS_SIMULATION_BACKUP_OPERATOR_H
#define TESTS_SIMULATION_BACKUP_OPERATOR_H

#include "store/maintenance/continuous_backup/restore_plan.h"
#include "tests/simulation/backup/stores.h"

enum command {
	COMMAND_FORGET,
	COMMAND_FORGET_BY_FORCE,
	COMMAND_CHOOSE,
	COMMAND_RELEASE_HOLD
};

bool operator_is_busy(void);
bool operator_command(enum command, uint64_t number);

/* Whether a sentence names a command that they can type as it stands. */
bool operator_understands(const char *sentence);

/* Run that, and the one that it names if it refuses.  False: there is none. */
bool operator_follow(const char *sentence);

/* Replace what a store has.  It is then switched on, unless that is left. */
bool operator_restore(struct store *, struct restore_target, bool starts);

/* Answer a node that waits because its backup has commits that it lacks. */
void operator_keep(struct node *);

/* The store must have a master. */
void operator_purge(struct store *);

#endif
