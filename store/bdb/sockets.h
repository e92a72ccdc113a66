/*
 * sockets - how long the library waits for other nodes, and for itself.
 *
 * Berkeley DB 5.3.28 opens its connections with the system's defaults, which
 * are slow (small messages wait for delayed acknowledgements: 21 appends a
 * second) and patient (a node that fell silent is tried for two minutes, and a
 * connection that stands is kept for a quarter of an hour).  And where it waits
 * for threads to come out before a node changes its role, it looks once a
 * second, or once in five.  It has options for none of that.
 *
 * So this file defines connect(2), listen(2) and select(2) for the whole
 * program, the library included: they set what is missing on TCP sockets, make
 * a long sleep a short one, and else do what the system's do.  A socket that
 * is accepted inherits what its listening socket has.
 *
 * It also defines pthread_cond_timedwait(3): see sockets_use_next_wait().
 */
#ifndef STORE_BDB_SOCKETS_H
#define STORE_BDB_SOCKETS_H

#include <stdbool.h>
#include <stdint.h>

#include "store/base/err.h"

/* How long a node may be silent before a connection to it is given up. */
#define SOCKETS_SILENT_MS 3000

/*
 * Whether a process listens at a TCP address.  ERR_OK: one does.
 * ERR_NO_EVENT: none does, as the machine there answers.  ERR_UNAVAILABLE:
 * unknown, since no answer came in time.
 */
enum err sockets_probe(const char *host, uint16_t port, int timeout_ms);

/*
 * End the connections to who listens at a port, so that nobody waits for an
 * answer on one any longer.  At whatever address, unless host is a numeric one:
 * to look up a name may take long.  A master's agent must not do this: see
 * cluster-agent/lifeline.h.
 */
void sockets_hang_up(uint16_t port, const char *host);

/*
 * Whether somebody with such a port has ended a connection, and the library has
 * not heard of it yet.
 */
bool sockets_were_left(uint16_t port);

/*
 * A connection of ours, to go on with in place of fd.  The library's select()
 * takes no descriptor above 1023: it aborts.  So those that may be many leave
 * the low numbers to it.  -1: there is no other, and fd is closed.
 */
int sockets_step_aside(int fd);

/* How many numbers are left to it. */
#define SOCKETS_FILES 768

/*
 * When this thread is about to sleep in pthread_cond_timedwait() next, have it
 * call work instead, with the mutex unlocked; the library takes that for a
 * spurious wake-up.  So a commit gets something done after it has been sent,
 * while the acknowledgements are on their way.  It may never be called: the
 * caller then cancels it with NULL.
 */
typedef void sockets_work_f(void *arg);
void sockets_use_next_wait(sockets_work_f *work, void *arg);

/*
 * Without this, work is never called.  Before glibc 2.36, dlsym() finds an
 * obsolete version of the system's function (its bug 14932).  ThreadSanitizer
 * would see a wait on a mutex that it has not seen the library lock.
 */
#if defined(__GLIBC__) && (__GLIBC__ > 2 || __GLIBC_MINOR__ >= 36) && \
    !defined(__SANITIZE_THREAD__)
#define SOCKETS_USES_WAITS
#endif

/*
 * Does nothing.  Whoever starts replication calls it, so that the linker takes
 * this file with its connect() and the others.
 */
void sockets_prepare(void);

#endif
