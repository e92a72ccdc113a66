/*
 * watchdog - a process shows that it runs, and others see when it stalls.
 *
 * It knows only locks, not their owners.
 *
 * A thread has a lock wander over a range of a file's bytes.  Whoever wants to
 * know asks the kernel where it is.  It stays where it is while the process is
 * stopped, by a signal or a debugger, or waits for memory that was swapped out,
 * but not for a long request, nor for a slow disk: locks are not written.
 */
#ifndef STORE_PROCESS_WATCHDOG_H
#define STORE_PROCESS_WATCHDOG_H

#include <stdint.h>
#include <sys/types.h>

#include "lib/err.h"

#define WATCHDOG_MS    100
#define WATCHDOG_BYTES 4096 /* of a range */

/* A process that has made no progress for so long counts as dead. */
#define WATCHDOG_TIMEOUT_MS 5000

struct watchdog;

/*
 * Move a lock over the range from a byte of a file, which need not be so long,
 * until watchdog_stop().  fd stays the caller's, and open.  ERR_IO: errno says
 * why.
 */
enum err watchdog_start(struct watchdog **, int fd, off_t from);

/* Accepts NULL inside. */
void watchdog_stop(struct watchdog **);

/* A number that changes whenever the lock there moves; 0: there is none. */
uint64_t watchdog_read(int fd, off_t from);

/* Someone's progress, as somebody else sees it.  All zero at first. */
struct watchdog_probe {
	uint64_t progress;
	int64_t checked_ms, stall_ms;
};

/*
 * For how long somebody's progress, a number such as watchdog_read() returns,
 * has not changed; now_ms is of clock_mono_ms().  The time counts only while
 * the watcher itself runs, so it must check every few milliseconds: where a
 * whole machine is slow, or sleeps, nobody counts as stalled.
 */
int64_t watchdog_stall_ms(
    struct watchdog_probe *, uint64_t progress, int64_t now_ms);

#endif
