/*
 * streaming - a reply that is sent piece by piece, possibly for hours.
 *
 * The handler takes a slot (see suspension.h), sends what it has, and waits.
 * When the request is due, the handler runs again from its start.  The reply
 * ends when the handler returns without waiting.
 *
 * No thread waits for a slow client.  What the web server has no space for
 * becomes a backlog, and the handler does not run until that has been sent.
 * Large backlogs share the memory of output_budget.h.
 */
#ifndef FCGI_SERVER_WAITING_STREAMING_H
#define FCGI_SERVER_WAITING_STREAMING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fcgi/server/limits/output_budget.h"
#include "fcgi/server/waiting/suspension.h"
#include "lib/buf.h"

/* All zero: the reply has not begun. */
struct streaming {
	bool has_begun, has_ended;
	bool is_broken;     /* nothing more can be sent */
	struct buf backlog; /* FastCGI records that are yet to be sent */
	size_t sent;        /* bytes of the backlog */
	struct output_reservation reservation;
	bool awaits_memory; /* its handler has put off a large piece */
};

/*
 * For a handler that has done nothing yet, and is about to stream or to wait.
 * False: that needs a connection of its own, so the request has failed and is
 * sent back to the gateway.
 */
bool streaming_need_connection(struct request *);

/*
 * Take a slot for a reply that has no time limit, unless the request has one.
 * Fails with ERR_OVER_LIMIT, or with ERR_UNAVAILABLE if the worker is stopping;
 * or as streaming_need_connection().
 */
bool streaming_take_slot(struct request *, enum wait_kind);

/*
 * Reserve memory for a piece of about this size before printing it.  The
 * request has a slot.  False: the handler must put the piece off, and wait; it
 * may send a small one first.  It runs again when it has the memory.
 */
bool streaming_reserve(struct request *, size_t bytes);

/*
 * The same for a handler that has nothing else to send, and may have no slot: a
 * large piece takes one of WAIT_READ.  False: the handler must return; the
 * request waits, has failed as streaming_take_slot(), or must end as after
 * streaming_wait().
 */
bool streaming_reserve_or_wait(struct request *, size_t bytes);

/*
 * Send the reply's body and empty it; the first call sends the headers too.
 * True: another piece may follow at once.  False: the handler must return.  If
 * it waits, it runs again when there is space, within request->answering_ms.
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
 * For suspension.c: send the backlog of a request that is due.  False: the
 * handler must not run, because the request waits for more space or its
 * connection is broken.
 */
bool streaming_resume(struct request *);

/* For suspension.c: release a waiting request's unused reservation. */
void streaming_unreserve(struct request *);

/*
 * For suspension.c: reclaim the memory of a stalled request, which must then be
 * ended.  Its reply breaks off with FastCGI's status FCGI_OVERLOADED, from
 * which the gateway knows the reason.
 */
void streaming_cut_off(struct request *);

bool streaming_has_backlog(const struct request *);

/* Free the backlog, and forget the reply. */
void streaming_fini(struct request *);

#endif
