/*
 * batched - the answers to the appends of gRPC's BatchAppend.
 */
#ifndef FCGI_GRPC_BATCHED_H
#define FCGI_GRPC_BATCHED_H

#include <stdbool.h>
#include <stddef.h>

#include "store/base/err.h"
#include "store/base/guid.h"

struct append;
struct buf;

/* What came of one. */
struct batched {
	struct guid id; /* by which the client knows it */
	bool id_as_bits;
	const struct append *append;
	enum err outcome; /* ERR_INVALID, ERR_TOO_LARGE: it was not tried */
	const char *why;  /* ERR_INVALID: what is wrong */

	/* ERR_TOO_LARGE: the limit, and the event that is beyond it; size 0: it
	 * is the append. */
	size_t most, event_size;
	char event[GUID_TEXT_LEN + 1];
};

void batched_answer(struct buf *, const struct batched *);

#endif
