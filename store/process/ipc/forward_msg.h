/*
 * forward_msg - a change, or a question, on its way to the master: Forward of
 * protocol/forward.proto.  forward_reply.h has the way back.
 *
 * Other nodes are not trusted more than clients are: what is decoded is bounded
 * and checked like a request of theirs.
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
void forward_msg_encode_query(struct buf *, const struct status_query *);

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

	/* Private. */
	struct page *memory, *fetched;
	struct identity **identities;
	size_t nidentities;
};

/*
 * *out has to be freed in any case.  ERR_CORRUPT: it is no message that these
 * functions make, or a name, an identity or an event in it breaks a rule.
 * ERR_NO_MEMORY: also if it would unpack to many times its size.
 */
enum err forward_msg_decode(struct forward_request **out, struct slice);
void forward_request_free(struct forward_request **);

#endif
