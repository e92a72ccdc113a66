/*
 * append_batch - events that are appended to one stream, many in each request.
 *
 * A request that the node refuses is halved until the event at fault is alone.
 * So all events before that one are written, also where an earlier run wrote
 * some of them, or the node accepts less at once.
 */
#ifndef RILLCTL_COMMANDS_APPEND_BATCH_H
#define RILLCTL_COMMANDS_APPEND_BATCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/buf.h"
#include "rillctl/client/http.h"

#define CTL_BATCH_EVENTS 1000

struct ctl_batch {
	struct ctl_http *http;
	const char *stream;
	int64_t expected; /* for the next event, as ES-ExpectedVersion */
	struct buf body;  /* the caller adds each event's line */
	size_t n;         /* events that wait */

	/* Out: */
	uint64_t written, skipped; /* skipped: the stream had them */
	int64_t version;           /* of the stream; -1: none, or not known */
	uint64_t failed_line; /* of the first event that was not confirmed */
	bool is_in_doubt;     /* it and those after it may be written */
	struct ctl_call call; /* says why */

	/* Private. */
	struct {
		size_t end; /* in body */
		uint64_t line;
	} events[CTL_BATCH_EVENTS];
	size_t max; /* events in the next request */
};

/* Once the first three members are set.  Pair with ctl_batch_fini(). */
void ctl_batch_init(struct ctl_batch *);
void ctl_batch_fini(struct ctl_batch *);

/* Count what was added to the body as an event.  True: it is time to send. */
bool ctl_batch_add(struct ctl_batch *, uint64_t line);

/* Send those that wait.  Fails as ctl_http_call(), and prints nothing. */
enum err ctl_batch_send(struct ctl_batch *);

#endif
