/*
 * lease_guard - ends a process whose machine has lost its lease (lease.h),
 * before it changes the folder again.
 *
 * A process can be frozen for any time, and only one of a node's renews the
 * lease.  So each calls lease_check() before it writes, renames or removes.  A
 * successor leaves the folder alone for longer than one look is trusted.
 *
 * That leaves a freeze between the check and its system call, one that stops
 * the machine's clocks too, and what the kernel writes back on its own.  For
 * the log, store/bdb/log_fence.h covers those.
 */
#ifndef LIB_FILES_LEASE_GUARD_H
#define LIB_FILES_LEASE_GUARD_H

#include <stdbool.h>

#define LEASE_MACHINE_BYTES 63  /* with which the lease's record begins */
#define LEASE_TRUST_MS      500 /* for one look at it */

/* For the rest of this process and its forks.  Only the first call counts. */
void lease_guard_begin(const char *dir, const char *machine);
bool lease_is_guarded(void);

/* What to do before the process ends; NULL: nothing.  It must not check. */
void lease_guard_on_loss(void (*)(void *), void *arg);

/*
 * Exit with EX_TEMPFAIL if the lease is another machine's.  The first trusts a
 * recent look.  Both keep errno, and make no system call without a guard.
 */
void lease_check(void);
void lease_confirm(void);

#endif
