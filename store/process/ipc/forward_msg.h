/*
 * forward_msg - a change, or a question, on its way to the master.
 *
 * Other nodes are not trusted more than clients are: what is decoded is bounded
 * and checked like a request of theirs.  msg.h says how messages begin, and
 * task_msg.h and status_msg.h how those on consumer groups go on.
 *
 * An append, and its answer:
 *
 *   version 1 | FORWARD_MSG 1 | kind 1 | flags 1 | events 4 | expected 8 |
 *   deletion's id 16 | name length 4 | who length 4 | name | who |
 *   for each event: record length 4, record (see store/events/event_record.h),
 *   with its rank in place of the position
 *
 *   version 1 | FORWARD_MSG 1 | outcome 1 | flags 1 | known 4 | first 8 |
 *   current 8 | position 8 | last 8
 *
 * who is what identity_encode() makes; flags: 1 was allowed before, 2 must
 * live, 4 as KurrentDB, 8 must have existed, 16 in doubt; of an answer 1 was
 * allowed, 2 has a position, 4 was there, 8 finds it soft-deleted.
 *
 * Several appends, of which only the first says who, with the answers for
 * messages behind them; and what came of it, where those have, in place of
 * first and current, the id of a message that is missing:
 *
 *   version 1 | FORWARD_LIST 1 | for each: length 4, request
 *   version 1 | FORWARD_LIST 1 | outcome 1 | for each: answer
 *
 * A condition is the last request of the list, and has the last answer:
 *
 *   version 1 | FORWARD_CONDITION 1 | after 8 | the query's JSON
 *   outcome 1 | if an event matched: position 8 | number 8 | id 16 |
 *   stream length 4, stream | type length 4, type
 *
 * A batch of appends that are independent of each other: each says who, and is
 * written or refused by itself, in this order.  And what came of them:
 *
 *   version 1 | FORWARD_BATCH 1 | for each: length 4, request
 *   version 1 | FORWARD_BATCH 1 | for each: answer
 *
 * An append beside which events are erased; it is answered as an append:
 *
 *   version 1 | FORWARD_ERASURE 1 | length 4, request |
 *   for each event: name length 4, name | number 8
 *
 * Whatever a node does not know, it answers as an append.
 */
#ifndef STORE_PROCESS_IPC_FORWARD_MSG_H
#define STORE_PROCESS_IPC_FORWARD_MSG_H

#include <stdbool.h>

#include "lib/buf.h"
#include "lib/err.h"
#include "lib/slice.h"
#include "store/groups/change.h"
#include "store/groups/status.h"

/* The largest body, and room for what is not in it. */
#define FORWARD_MSG_MAX ((size_t)1200 << 20)

void forward_msg_encode(struct buf *, const struct change *);

/* A batch has so many appends at most, and ends once it has so many bytes. */
#define FORWARD_BATCH_APPENDS 1024
#define FORWARD_BATCH_BYTES   ((size_t)1 << 20)

/* Returns how many of the n appends it has: the first at least. */
size_t forward_msg_encode_batch(struct buf *, struct append *const *, size_t n);

/* What came in a message, with memory of its own. */
struct forward_request {
	struct change change;
	struct status_query query; /* without functions */
	bool is_query;             /* else a change is asked for */
	struct append **batch;     /* or else these appends, */
	size_t nbatch;             /* unless there are none */
	struct part *parts;        /* of the change or the batch */
	struct erasure *erasure;   /* the change's */
	char *bytes;
};

/*
 * *out is there in any case, to be answered and freed.  ERR_CORRUPT: it is no
 * message that these functions make, or a name, an identity or an event in it
 * breaks a rule.  ERR_NO_MEMORY.
 */
enum err forward_msg_decode(struct forward_request **out, struct slice);
void forward_request_free(struct forward_request **);

/* What came of a change: what stands in it, and e, what was returned. */
void forward_msg_encode_answer(struct buf *, const struct change *, enum err e);

/*
 * Fill in what came of a change; *e gets what the master returned.
 * ERR_UNAVAILABLE: it did not understand the request.  ERR_CORRUPT: it is no
 * answer.
 */
enum err forward_msg_decode_answer(
    struct slice, const struct change *, enum err *e);

/* The same for a batch, where each append's outcome says what came of it. */
void forward_msg_encode_outcomes(
    struct buf *, struct append *const *, size_t n);
enum err forward_msg_decode_outcomes(
    struct slice, struct append *const *, size_t n);

#endif
