/*
 * self_restore - an empty node restores the latest moment of its backup.
 *
 * The store is made in DATA/self-restore, and installed like a copy of the
 * master's. That takes a child process, `rill-agent --stage-restore`: a process
 * can have only one environment, and a cluster's founder must stay up to be
 * heard.
 *
 * While the bucket cannot be read, nobody knows whether there is a backup.  So
 * the node waits, and does not start empty.
 */
#ifndef CLUSTER_AGENT_CONTINUOUS_BACKUP_SELF_RESTORE_H
#define CLUSTER_AGENT_CONTINUOUS_BACKUP_SELF_RESTORE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/err.h"

struct conf;

/* All zero at first. */
struct self_restore {
	pid_t child; /* 0: none runs */
	enum {
		SELF_RESTORE_PENDING,
		SELF_RESTORE_NO_BACKUP,
		SELF_RESTORE_STAGED,
		SELF_RESTORE_REFUSED /* the log says why */
	} state;
	int64_t retry_ms;
};

/* Whether the settings ask for it, and the node is not moving in. */
bool self_restore_is_enabled(const struct conf *);

/* Start or check the child, without waiting.  It ends with this thread. */
void self_restore_poll(struct self_restore *);

/* Hand a staged store to store_copy_install().  ERR_IO: logged. */
enum err self_restore_adopt(const struct conf *);

/* End the child, and remove what any has staged. */
void self_restore_cancel(struct self_restore *, const struct conf *);

/*
 * All of that for a lone node, if it has no store.  ERR_UNAVAILABLE: a signal
 * asks to stop.  ERR_INVALID: logged, and the agent must not go on.  ERR_IO.
 */
enum err self_restore_if_empty(const struct conf *);

/* The child's work.  Returns its exit status. */
int self_restore_stage(const struct conf *);

#endif
