/*
 * lease - keeps a second machine out of a data folder on a file server.
 *
 * Locks do that, unless one of the two has mounted the folder so that its locks
 * stay local.  So on NFS and SMB, the machine that uses the folder also keeps
 * changing the file DATA_LEASE.  Another one watches that file, and takes over
 * if it stays the same for ten seconds.  No clocks are compared, and a kill
 * needs no person.  Processes of one machine are left to their locks.
 *
 * It is weaker than a lock: a holder that was frozen for that long may write
 * again before it sees that it has lost the lease.
 *
 * On other file systems, and where the file cannot be written, all succeeds.
 */
#ifndef LIB_FILES_LEASE_H
#define LIB_FILES_LEASE_H

#include <stdbool.h>

#include "lib/err.h"

struct lease;

/*
 * Make the lease this machine's, without renewing it.  This takes seconds if
 * another had it last.  False: that one is alive.
 */
bool lease_acquire(const char *dir);

/*
 * The same, and renew it until lease_release().  If another machine takes it,
 * the process ends.  The result is NULL where no lease is needed.  ERR_TAKEN;
 * ERR_IO: there is no thread.
 */
enum err lease_hold(struct lease **, const char *dir);

/* In a forked child, the lease stays with the parent.  Accepts NULL inside. */
void lease_release(struct lease **);

#endif
