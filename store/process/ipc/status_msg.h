/*
 * status_msg - a replica's query about consumer groups, and the master's reply.
 *
 *   version 1 | FORWARD_STATUS 1 | numbers | stream | name | who
 *   version 1 | FORWARD_STATUS 1 | outcome 1 | for each group: stream | name |
 *   settings | numbers | its consumers | its messages
 *
 * msg.h has the elements, and status_msg.c lists the numbers.
 */
#ifndef STORE_PROCESS_IPC_STATUS_MSG_H
#define STORE_PROCESS_IPC_STATUS_MSG_H

#include "lib/buf.h"
#include "store/groups/status.h"

void status_msg_encode_query(struct buf *, const struct status_query *);

/*
 * The query borrows from the message and from *who, which is to be freed in any
 * case.  ERR_CORRUPT.
 */
enum err status_msg_decode_query(
    struct status_query *, struct identity **who, struct slice);

/* Callbacks for the master's query, whose arg is the reply's buf. */
void status_msg_begin(void *buf);
enum err status_msg_add(void *buf, const struct status *);

/* The reply to one that failed. */
void status_msg_refuse(struct buf *, enum err e);

/*
 * Call the query's function for each status; returns the query's outcome.
 * ERR_UNAVAILABLE: the master did not understand it.  ERR_CORRUPT.
 */
enum err status_msg_read(struct slice, const struct status_query *);

#endif
