/*
 * self_restore - a node restores the latest moment of its backup, when
 * start_gate.h says so.
 *
 * The store is made in DATA/self-restore, and installed like a copy of the
 * master's. That takes a child process, `rill-agent --stage-restore`: a process
 * can have only one environment, and a cluster's founder must stay up to be
 * heard.  A child that fails is started again.  On its standard output it
 * writes why, or an empty line when it has found what to restore.
 */
#ifndef CLUSTER_AGENT_CONTINUOUS_BACKUP_SELF_RESTORE_H
#define CLUSTER_AGENT_CONTINUOUS_BACKUP_SELF_RESTORE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/err.h"

#define SELF_RESTORE_WHY_SIZE 600

struct adoption;
struct conf;

/* All zero at first. */
struct self_restore {
	uint64_t timeline; /* its number; 0: the main line, for an empty node */
	pid_t child;       /* 0: none runs */
	enum {
		SELF_RESTORE_PENDING,
		SELF_RESTORE_NO_BACKUP,
		SELF_RESTORE_STAGED,
		SELF_RESTORE_CUT_SHORT, /* staged, without the last commits */
		SELF_RESTORE_REFUSED    /* the log says why */
	} state;
	int64_t retry_ms;
	int output; /* the child's, while it runs */
	/* What is in the way, as a sentence; empty: nothing that is known. */
	char why[SELF_RESTORE_WHY_SIZE];
};

/* Start or check the child, without waiting.  It ends with this thread. */
void self_restore_poll(struct self_restore *);

/* Hand a staged store to store_copy_install().  ERR_IO: logged. */
enum err self_restore_adopt(const struct conf *, const struct adoption *);

/* End the child, and remove what any has staged. */
void self_restore_cancel(struct self_restore *, const struct conf *);

/* The child's work.  Returns its exit status. */
int self_restore_stage(const struct conf *, uint64_t timeline);

#endif
