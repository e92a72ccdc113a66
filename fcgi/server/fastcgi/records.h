/*
 * records - an answer as the records of FastCGI.
 *
 * libfcgi's streams copy what is written to them, and write it on by 8 KiB.  An
 * answer that is there as a whole goes out from where it stands: up to 64 KiB,
 * with its end, by one system call.  Requests are read by libfcgi, but for the
 * bodies of duplex calls: see duplex.h.
 */
#ifndef FCGI_SERVER_FASTCGI_RECORDS_H
#define FCGI_SERVER_FASTCGI_RECORDS_H

#include <fcgiapp.h>
#include <stdbool.h>

#include "fcgi/server/reply.h"
#include "lib/net/fastcgi.h"

/*
 * How many of the bytes that a web server has sent are its first request.  0:
 * that is not there to its end, or they are not what FastCGI has.
 */
size_t records_request_size(struct slice);

/*
 * Send an answer, and that the request is done, on the request's connection.
 * False: that failed, or the web server has taken nothing for so many ms; the
 * connection must be closed.  libfcgi's streams stay unused: the request ends
 * with FCGX_Free().
 */
bool records_send(const FCGX_Request *, struct answer, int ms);

/*
 * Send the first bytes of an answer, at most 64 KiB, and return when the web
 * server has read them.  False: it does not, and the connection must be closed.
 */
bool records_send_ahead(const FCGX_Request *, struct slice head);

/*
 * For a streamed answer: add a piece to what is to be written, or the end of
 * the answer and of the request.
 */
void records_add(struct buf *, const FCGX_Request *, struct slice piece);
void records_add_end(struct buf *, const FCGX_Request *);

/* End the request so that the web server knows its answer is incomplete. */
void records_add_overloaded(struct buf *, const FCGX_Request *);

/* For a multiplexed connection: all of an answer, or FCGI_CANT_MPX_CONN. */
void records_add_answer(struct buf *, int id, struct answer);
void records_add_sent_back(struct buf *, int id);

/*
 * Of records that were added so, and written up to an offset: what is left of
 * the one that has begun.
 */
struct slice records_rest_of_current(struct slice records, size_t written);

/*
 * Write as much as the web server has room for; n gets how many bytes that was.
 * False: it never takes anything more.
 */
bool records_write(const FCGX_Request *, struct slice, size_t *n);

/* How far a body is that comes bit by bit.  All zero: nothing has come. */
struct records_body {
	struct fastcgi_reader reader;
	bool has_ended;
	bool is_aborted; /* it has ended with FCGI_ABORT_REQUEST */
};

/*
 * Add to a buf what has come of a body, without waiting, and as long as the buf
 * has less than most bytes.  Of the request nothing but its parameters has been
 * read before.  False: the connection is broken, and nothing more will come.
 */
bool records_hear(
    const FCGX_Request *, struct records_body *, struct buf *, size_t most);

#endif
