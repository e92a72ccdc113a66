/*
 * read - what a client of the TCP protocol asks to read, and the response.
 *
 * Its positions are pairs, ordered by the first number and then the second.
 * The event at our position P - 1 has (P, P), and a read continues at (P + 1,
 * P), between that event and the next: clients pass over the event at a
 * position that they have recorded, so the next one's own would lose it.  (P, P
 * + 1) would do as well, but the clients of .NET and the JVM throw at a pair
 * like that.
 */
#ifndef FCGI_TCP_READ_H
#define FCGI_TCP_READ_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/regex/pattern.h"
#include "protocol/relay.h"
#include "protocol/tcp.pb-c.h"
#include "store/events/filter.h"
#include "store/read/feed_read.h"

struct request;

/* Answer a request to read an event, a stream or $all. */
void tcp_serve_read(struct request *, const struct relay *);

struct tcp_read {
	struct relay request;
	struct feed_read read; /* all but the caller is filled in */
	struct filter filter;
	bool needs_master;
	bool is_all;
	int64_t commit, prepare; /* where a read of $all begins */
	struct buf name;         /* of the stream */

	/*
	 * The result: ERR_OK, ERR_NO_EVENT, ERR_NO_STREAM, ERR_DELETED,
	 * ERR_DENIED, or ERR_INVALID, and why.
	 */
	enum err outcome;
	char why[PATTERN_WHY_SIZE];
	uint64_t end; /* after the last event of all streams */
};

/*
 * Its steps, which need no store.  The page is scratch memory for decoding, and
 * then gets the events.  False: the request is malformed, or memory ran out.
 * Otherwise the outcome may be ERR_INVALID already.  Call tcp_read_fini() in
 * either case.
 */
bool tcp_read_decode(struct tcp_read *, const struct relay *, struct page *);
void tcp_read_print(struct buf *, const struct tcp_read *);
void tcp_read_fini(struct tcp_read *);

/*
 * Fill a whole filter, as filter_expression_parse() does; the page is scratch
 * memory.  One without any text matches every event.
 */
bool tcp_read_filter(const Pb__TcpFilter *, struct filter *, struct page *,
    char why[PATTERN_WHY_SIZE]);

#endif
