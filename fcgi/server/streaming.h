/*
 * streaming - a reply that begins, goes on and ends, over minutes.
 *
 * A handler that will have more to say sends what there is, and has the request
 * parked (see parking.h).  When that is due the handler runs again from its
 * start, and sends more; when it returns and does not wait, the reply ends.
 * Before its first piece it has taken a place.
 *
 * Nobody waits for a client that reads slowly.  What its web server has no room
 * for is kept, and the handler does not run until that has gone.
 */
#ifndef FCGI_SERVER_STREAMING_H
#define FCGI_SERVER_STREAMING_H

#include <stdbool.h>
#include <stdint.h>

#include "store/base/buf.h"

struct request;

/*
 * How much may be unread, of all requests of a worker together.  The request
 * whose piece is too much is cut off.
 */
#define PIECES_MOST_UNREAD ((size_t)64 << 20)

/* The state of such a reply.  All zero: it has not begun. */
struct pieces {
	int64_t next; /* the handler's own: what it is to go on with */
	bool has_begun, has_ended;
	bool is_broken;    /* the web server can be told nothing more */
	struct buf unread; /* records that it had no room for */
	size_t sent;       /* bytes of these */
	size_t counted;    /* of the worker's, in server->unread */
};

/* Of a live feed beside that, see fcgi/http/live_feed.h. */
struct live {
	int64_t told;              /* the place that its client knows */
	int64_t beat_ms, end_ms;   /* when to say something, and to end */
	unsigned int in_vain;      /* looks, one after the other */
	int64_t wanted, next_back; /* while it looks for the newest events */
	bool has_caught_up;
};

/*
 * Send what is in the reply's body, the first time behind its headers, and
 * empty the body.  True: another piece may follow at once.  False: the handler
 * has to return.  If it waits then, that is until there is room, and at most
 * for request->answering_ms.
 */
bool pieces_send(struct request *);

/*
 * Send a gRPC answer's headers ahead if the web server is lighttpd, and empty
 * head.  That makes headers of trailers too if it reads both before it has sent
 * any, and then the client never learns how its call ended.  False: the web
 * server can be told nothing more.
 */
bool pieces_send_ahead(struct request *, struct slice *head);

/*
 * For request_end(): end the reply.  False: there is no room for all of it yet.
 */
bool pieces_end(struct request *);

/*
 * For the parking, of a request that is due and has not ended: send what was
 * kept.  False: it has not all gone: the request waits on, or is still due and
 * broken, and to be freed.
 */
bool pieces_go_on(struct request *);

bool pieces_are_unread(const struct request *);

/* Free the pieces that are kept. */
void pieces_fini(struct request *);

#endif
