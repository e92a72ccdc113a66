/*
 * streaming - a reply that is sent piece by piece, possibly for hours.
 *
 * The handler takes a place (see parking.h), sends what it has, and waits.
 * When the request is due, the handler runs again from its start.  The reply
 * ends when the handler returns without waiting.
 *
 * No thread waits for a slow client.  What the web server has no room for
 * becomes a backlog, and the handler does not run until that has been sent.
 */
#ifndef FCGI_SERVER_STREAMING_H
#define FCGI_SERVER_STREAMING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fcgi/server/parking.h"
#include "store/base/buf.h"

/*
 * The largest backlog of all of a worker's requests together, in bytes.  The
 * request that exceeds it is cut off.
 */
#define STREAMING_MAX_BACKLOG ((size_t)64 << 20)

/* All zero: the reply has not begun. */
struct streaming {
	bool has_begun, has_ended;
	bool is_broken;     /* nothing more can be sent */
	struct buf backlog; /* FastCGI records that are yet to be sent */
	size_t sent;        /* bytes of the backlog */
	size_t counted;     /* its share of server->backlog */
};

/*
 * Take a place for a reply that has no time limit, unless the request has one.
 * Fails with ERR_BUSY.
 */
bool streaming_take_place(struct request *, enum parking_kind);

/*
 * Send the reply's body and empty it; the first call sends the headers too.
 * True: another piece may follow at once.  False: the handler must return.  If
 * it waits, it runs again when there is room, within request->answering_ms.
 */
bool streaming_send(struct request *);

/*
 * Wait until one of the request's marks has moved (see poll_look()), or until a
 * time of clock_mono_ms(); INT64_MAX: no limit.  False: the worker is stopping,
 * so the reply must end now.
 */
bool streaming_wait(struct request *, int64_t deadline);

/*
 * If the reply will have trailers and the web server is lighttpd, send the
 * headers ahead and empty head.  lighttpd turns trailers into headers if it
 * reads both at once, and the client then never learns how its call ended.
 * False: the connection is broken.
 */
bool streaming_send_ahead(struct request *, struct slice *head);

/*
 * For request_end(): end the reply.  False: part of it is still in the backlog.
 */
bool streaming_end(struct request *);

/*
 * For the parking: send the backlog of a request that is due.  False: the
 * handler must not run, because the request waits for more room or its
 * connection is broken.
 */
bool streaming_resume(struct request *);

bool streaming_has_backlog(const struct request *);

/* Free the backlog. */
void streaming_fini(struct request *);

#endif
