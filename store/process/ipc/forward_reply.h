/*
 * forward_reply - the master's reply to a request of forward_msg.h: Forwarded
 * of protocol/forward.proto.
 *
 * Decoding can fail with ERR_UNAVAILABLE: the master could not read the
 * request; ERR_CORRUPT: it is no reply to that request; or as page_alloc().
 */
#ifndef STORE_PROCESS_IPC_FORWARD_REPLY_H
#define STORE_PROCESS_IPC_FORWARD_REPLY_H

#include "lib/buf.h"
#include "store/groups/change.h"
#include "store/groups/status.h"

/*
 * The results that stand in a change, and e, which the writer returned.
 * Messages that were fetched are decoded into the task's page.
 */
void forward_reply_encode(struct buf *, const struct change *, enum err e);
enum err forward_reply_decode(struct slice, const struct change *, enum err *e);

/* The same for a batch, where each append's outcome says what came of it. */
void forward_reply_encode_batch(struct buf *, struct append *const *, size_t n);
enum err forward_reply_decode_batch(
    struct slice, struct append *const *, size_t n);

/* Callbacks for the master's query, whose arg is the reply's buf. */
void forward_reply_begin(void *buf);
enum err forward_reply_add_group(void *buf, const struct status *);

/* End the reply to a query.  An error replaces it, or refuses any request. */
void forward_reply_end(struct buf *, enum err);

/* Call the query's functions, and return its outcome. */
enum err forward_reply_decode_groups(struct slice, const struct status_query *);

#endif
