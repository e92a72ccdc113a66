/*
 * mend - writing a damaged segment anew, from its sound blocks and from the
 * events of another member of the cluster.
 *
 * Segments are a node's own, so events are asked for by position.  The other
 * node leaves out what it has removed, and sends what erasures have left.  It
 * must have applied all that this node had, or an event whose removal this node
 * has already forgotten would come back.  This node in turn applies all that
 * the other had before it uses the file, or its streams would miss events.
 */
#ifndef STORE_MAINTENANCE_MEND_H
#define STORE_MAINTENANCE_MEND_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "store/bdb/txn.h"

struct segment;

/* A question to another node, and the part of the answer that comes at once. */
struct mend_page {
	uint64_t first, end;     /* positions; end is not one of them */
	struct log_point needed; /* what the asking node has applied */

	struct buf records;       /* as in store/events/block.h */
	uint64_t next;            /* they are all the events below this */
	struct log_point applied; /* as they were after this entry */
};

/*
 * Answer another node.  Writes wait meanwhile, so a page is short.  ERR_BEHIND:
 * the needed entry is not applied here.  Also the errors of event_log.h.
 */
enum err mend_read_page(struct env *, struct mend_page *);

/* Get the answer from another node.  Errors end the mending. */
typedef enum err mend_fetch_f(void *arg, struct mend_page *);

struct mend {
	const struct segment *segment; /* as the table names it */
	bool is_all_lost;              /* take nothing from its file */
	mend_fetch_f *fetch;           /* NULL: there is no other node */
	bool (*proceed)(void *arg);    /* asked often; false: stop */
	void *arg;

	uint64_t fetched; /* out: how many events */
};

/*
 * Not while reclaim_run() is running.  After an error the
 * segment is as it was.  ERR_CORRUPT: events are lost, and there is no other
 * node.  ERR_INVALID: an answer is malformed.  ERR_BEHIND: this node does not
 * catch up with the other.  ERR_NO_EVENT: the table names another segment by
 * now.  Also the errors of fetch, and of reclaim_run().
 */
enum err mend_segment(struct env *, struct mend *);

#endif
