/*
 * interrupt - ending this process's transactions from another thread.
 *
 * A process that dies keeps its locks until recovery, and a panic does not wake
 * the threads that wait for them (5.3.28: __lock_get_internal sleeps without a
 * timeout).  Their requests for the locks can be made to expire, though.
 *
 * Nothing helps a thread that waits for one of the library's mutexes, which are
 * not robust, or for the disk.
 */
#ifndef STORE_BDB_INTERRUPT_H
#define STORE_BDB_INTERRUPT_H

#include <stdbool.h>
#include <stdint.h>

struct env;

/*
 * From now on every transaction of this process fails with ERR_RECOVERY at its
 * next step.  Those that wait for a lock are woken, unless the environment has
 * panicked.  False: the library did not return in time, so the environment can
 * never be closed.
 */
bool interrupt_transactions(struct env *, int64_t timeout_ms);

/*
 * For txn.c: this thread has begun a transaction with this id, and is about to
 * end it.  The library crashes on an id that has ended.
 */
void interrupt_register(uint32_t id);
void interrupt_unregister(void);

#endif
