/*
 * writer - what a process writes to the store, one transaction at a time.
 *
 * A change that finds nothing under way is carried out at once by the thread
 * that asks.  Those that come meanwhile wait for a thread of the writer's, or
 * leave word what to call: it puts all that wait into one transaction, commits
 * it, and tells each of them: what costs is the commit, which waits for the
 * disk.  The writer has two threads, so that under load one runs transactions
 * while the other flushes them.  It starts more if a cluster pipelines
 * its writes, see txn.h.  Changes are written, and their results told, in the
 * order in which they came.
 *
 * The exception is a change whose condition needs several transactions.  It is
 * deferred after each, and only a few such changes are in the queue at a time.
 */
#ifndef STORE_PROCESS_WRITER_WRITER_H
#define STORE_PROCESS_WRITER_WRITER_H

#include <stdbool.h>

#include "lib/err.h"

struct change;
struct store;
struct writer;

struct writer *writer_new(struct store *);

/* Finishes what is in the queue. */
void writer_free(struct writer **);

/*
 * Carry out a change, and wait for it; what came of it is in it as well, and
 * change_outcome() returned.  The queue has no limit of its own: callers bound
 * what they hold.
 * When ERR_OK is returned, it is as durable as the configuration promises.  The
 * ids of a stream's events differ from each other, and so do the streams.
 * ERR_DENIED, ERR_WRONG_VERSION, ERR_DELETED, ERR_TOO_LARGE: see append.h.
 * ERR_BUSY: too many deadlocks.  ERR_UNAVAILABLE: the store did not come
 * back in time; the events may or may not have been written, and it is safe
 * to repeat.  ERR_DISK_FULL, ERR_NO_MEMORY, ERR_IO, ERR_CORRUPT.
 * In a cluster also ERR_NOT_MASTER: nothing was written; and ERR_NOT_ACKED:
 * the outcome is unknown, so repeat it with the same ids.
 */
enum err writer_write(struct writer *, const struct change *);

/* Wake all who wait for their change: they look whether it is lost. */
void writer_wake(struct writer *);

/* Whether a change of now would have to wait for others. */
bool writer_is_busy(struct writer *);

/*
 * The same without waiting: what came of it is told by a call of done() in
 * a thread of the writer's, from which on nobody here uses the change.  It must
 * not take long, nor call the store.
 */
typedef void writer_done_f(void *arg, enum err);
void writer_write_later(
    struct writer *, const struct change *, writer_done_f *done, void *arg);

/* Within done(): whether this thread calls the same function again at once. */
bool writer_tells_more(void);

#endif
