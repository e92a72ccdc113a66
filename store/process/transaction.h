/*
 * transaction - a transaction on a store that may be recovered meanwhile.
 *
 * It comes in through the store's gate, and retries when the store had to be
 * recovered.
 */
#ifndef STORE_PROCESS_TRANSACTION_H
#define STORE_PROCESS_TRANSACTION_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct env;
struct store;
struct txn;

typedef enum err transaction_f(struct txn *, void *arg);

/*
 * Run body on a snapshot, or in a transaction that is committed.  It may run
 * more than once, see txn.h: retries on a deadlock, with a growing, random
 * pause, up to a bound; waits for a store that is being recovered and then
 * retries, up to the store's timeout. ERR_BUSY: deadlocked too often.
 * ERR_UNAVAILABLE: the store did not come back in time.  ERR_NOT_MASTER: a
 * write on a replica.  ERR_NOT_ACKED: the cluster may or may not have committed
 * it.  ERR_DISK_FULL, ERR_NO_MEMORY, ERR_IO, ERR_CORRUPT: logged.  Else what
 * body returned.
 *
 * ERR_OFFLOADED: it needs a block from the bucket.  A read has waited for that
 * in vain.  A write has only requested it, since appends share its thread.
 */
enum err transaction_read(struct store *, transaction_f *body, void *arg);
enum err transaction_write(struct store *, transaction_f *body, void *arg);

/*
 * transaction_write() in two halves, for two threads.  If it sets *unflushed,
 * the commit is not on the disk yet, and transaction_flush() must
 * follow soon.  ERR_RECOVERY from that: the commit may be lost; write it again.
 */
enum err transaction_commit(
    struct store *, transaction_f *body, void *arg, struct env **unflushed);
enum err transaction_flush(struct store *, struct env *unflushed);

/*
 * As transaction_read(), in the master's name: the node was master from its
 * start to its end, so it saw everything that was acknowledged. ERR_NOT_MASTER,
 * ERR_NO_MASTER: it was not.
 */
enum err transaction_as_master(struct store *, transaction_f *body, void *arg);

/*
 * Whether the node is master, with its tenure as in role_is_master().  With
 * "confirm_reads" this waits for a majority, and so does the function above.
 */
bool transaction_confirm_master(struct store *, uint64_t *tenure);

/* Behind the last event that is committed, see stream_end(). */
enum err transaction_read_end(struct store *, uint64_t *position);

/*
 * Wait until a replica has all events below a position.  ERR_BEHIND: it does
 * not within the store's timeout.
 */
enum err transaction_await_end(struct store *, uint64_t position);

#endif
