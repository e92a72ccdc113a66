/*
 * read_request - what a gRPC client asks of Streams.Read.
 *
 * It is kept as long as the call lasts.  Places are those of source.h.
 */
#ifndef FCGI_GRPC_MESSAGES_READ_REQUEST_H
#define FCGI_GRPC_MESSAGES_READ_REQUEST_H

#include <stdbool.h>
#include <stdint.h>

#include "fcgi/service/subscriber.h"
#include "lib/buf.h"
#include "lib/guid.h"
#include "lib/slice.h"
#include "store/events/filter.h"

struct page;

#define READ_CALL_MAX ((size_t)64 << 10) /* bytes of the request */
#define READ_CALL_WHY 300

struct read_call {
	struct slice stream; /* its name, or $all */
	struct buf name;     /* that the slice is of */
	bool is_all;
	int64_t from; /* the first place that is wanted, going back the last */
	bool at_end;  /* instead: what comes, or going back the newest */
	bool is_back;
	bool resolve_links;
	bool subscribes; /* it continues with new events */
	uint64_t count;  /* else so many events */
	struct filter filter;
	uint64_t window; /* events between checkpoints; 0: there are none */
	bool guid_as_bits;
	bool wants_last;  /* the client wants a stream's newest number */
	bool wants_flags; /* and those of each event: it is rillctl migrate */

	/* How far the response is. */
	struct subscriber subscriber; /* if it subscribes */
	size_t burst; /* events read since there were none left */
	bool has_begun, has_caught_up, has_checkpoint;
	bool has_awaited_output; /* see output_wait.h */
	int64_t end;        /* the last place that there was at the beginning */
	int64_t checkpoint; /* the last place that was reported */
	int64_t counted;    /* the place up to which events are counted */
	uint64_t unreported; /* how many they are since that checkpoint */
	int64_t sent;        /* a stream's last number sent, or started after */
	unsigned int pages;  /* in a row, up to a limit: see read.c */
	size_t page_size;    /* events to read next */
	struct guid state_digest; /* of the last event of a memory stream */
};

/*
 * Parse a request; the page is scratch memory.  NULL: why is a sentence on what
 * is wrong, or empty when memory ran out.
 */
struct read_call *read_call_new(
    struct slice message, struct page *, char why[READ_CALL_WHY]);
void read_call_free(struct read_call **);

#endif
