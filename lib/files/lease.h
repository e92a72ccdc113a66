/*
 * lease - keeps a second machine out of a data folder that is shared.
 *
 * Locks do that, unless one of the two has mounted the folder so that its locks
 * stay local.  So wherever mount_may_be_shared(), the machine that uses the
 * folder also keeps changing the file DATA_LEASE.  Another one watches that
 * file, and takes over if it stays the same for ten seconds.  No clocks are
 * compared, and a kill needs no person.  Processes of one machine are left to
 * their locks.
 *
 * It is weaker than a lock, since the holder may only have been frozen: see
 * lease_guard.h.  A process that acquires, holds or joins a lease is guarded.
 *
 * On other file systems, and where the file cannot be written, all succeeds.
 */
#ifndef LIB_FILES_LEASE_H
#define LIB_FILES_LEASE_H

#include <stdbool.h>

#include "lib/err.h"
#include "lib/files/data_folder.h"

/* A mark for store/bdb/log_fence.h: the last holder did not release it. */
#define LEASE_SEIZED DATA_LEASE ".seized"

#define LEASE_HELD_ELSEWHERE                                              \
	"The node is running on another machine, or on another mount of " \
	"its folder. Run this there."

/* A format for the folder. */
#define LEASE_NEEDS_TAKEOVER                                                   \
	"A node on another machine, boot or mount has not released this "      \
	"folder, and may only be paused. If it has ended for certain, remove " \
	"%s/" DATA_LEASE " and try again."

struct lease;

/*
 * Make the lease this machine's, without renewing it.  This takes seconds if
 * another had it last.  False: that one is alive.  Call it once: exit(3)
 * releases what it took, unless a lease_hold() has followed.
 */
bool lease_acquire(const char *dir);

/*
 * The same, and renew it until lease_release().  If another machine takes it,
 * the process ends.  The result is NULL where no lease is needed.  ERR_TAKEN;
 * ERR_IO: there is no thread.
 */
enum err lease_hold(struct lease **, const char *dir);

/* For a process that works in the folder under another's lease_hold(). */
void lease_join(const char *dir);

/*
 * Whether another machine is renewing it, or has it and shows its lock here.
 * If one has died, this takes 2 s.
 */
bool lease_is_held_elsewhere(const char *dir);

/* Whether another machine has not released it: taking it ends a paused node. */
bool lease_needs_takeover(const char *dir);

/* In a forked child, the lease stays with the parent.  Accepts NULL inside. */
void lease_release(struct lease **);

#endif
