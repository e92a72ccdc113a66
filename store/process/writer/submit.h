/*
 * submit - a change's way to the writer that executes it.
 *
 * That is this process's writer, or on a replica the master's: a message goes
 * from the process that asks to the master's agent, which hands it to its own
 * writer.  While the master changes, a change waits and is sent again: that is
 * safe, because its ids are known.
 */
#ifndef STORE_PROCESS_WRITER_SUBMIT_H
#define STORE_PROCESS_WRITER_SUBMIT_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/err.h"
#include "lib/slice.h"
#include "store/groups/change.h"
#include "store/process/writer/writer.h"

struct status_query;
struct store;

/*
 * Write, on whichever node is master: see writer.h for what is returned.
 * ERR_INVALID: the same event id stands twice in an append, or a stream in
 * several, or see append.h; refusal.h says it in words.  ERR_NO_MASTER: none
 * was found by store_write_deadline(), and nothing was written.  ERR_NOT_ACKED:
 * it may have been written, and it is safe to retry.  ERR_CONFLICT: a member is
 * too old for it, and release_refuse_appends() says which.
 */
enum err submit_change(struct store *, const struct change *);

/*
 * Write appends that are independent of each other, in this order, and wait for
 * all.  They share commits, and a replica's messages to the master.  Each one's
 * outcome is what submit_change() would return for it; but after a failover
 * was_there may be set for events that this very call wrote.  If there is no
 * master, they all wait for one at the same time; or, unless it waits, those
 * that no master has seen are ERR_NO_MASTER at once.
 */
void submit_appends(
    struct store *, struct append *const *, size_t n, bool waits);

/* For a node that is alone: whether a change would have to wait for others. */
bool submit_would_wait(struct store *);

/*
 * Whether a change may be submitted without waiting: not on a replica.  Then
 * done() is called later, or not at all when this returns anything but ERR_OK:
 * ERR_INVALID, ERR_CONFLICT.  See writer_write_later().  In a cluster it may
 * get ERR_NOT_MASTER or ERR_NOT_ACKED: then submit_change() does the rest.
 */
bool submit_may_defer(struct store *);
enum err submit_change_later(
    struct store *, const struct change *, writer_done_f *done, void *arg);

/* When a change was first submitted. */
struct submit_start {
	int64_t ticks;
	uint64_t acked;   /* below that position all was there already */
	int64_t deadline; /* as store_write_deadline() */
};

struct submit_start submit_start_now(struct store *);

/*
 * Continue with a change that got ERR_NOT_MASTER or ERR_NOT_ACKED, as
 * submit_change() would have.  It must not fetch messages of a group.
 */
enum err submit_change_again(struct store *, const struct change *,
    const struct submit_start *, enum err result);

/* Read how consumer groups are, as the master knows it: see status.h. */
enum err submit_query(struct store *, struct status_query *);

/*
 * Wait until this node has all that any node has acknowledged before this call,
 * so that what it shows then is as recent as at the master.  ERR_NO_MASTER,
 * ERR_NOT_ACKED: there is none, or it did not answer.  ERR_BEHIND: this node
 * did not catch up within the store's timeout.
 */
enum err submit_catch_up(struct store *);

/*
 * The same for all that any node has shown to a reader.  A master waits too,
 * since a replica may apply an entry before the master's writer has committed.
 */
enum err submit_confirm_end(struct store *);

/* For the master's agent: execute a request that came in a message. */
void submit_serve(struct store *, struct slice request, struct buf *reply);

#endif
