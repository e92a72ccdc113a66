/*
 * mux - a FastCGI connection on which rill-gateway has many calls at a time.
 *
 * A worker that can serve one ends the gateway's ordinary requests with the
 * application status MUX_OFFER.  The gateway then connects and sends a
 * management record of the type MUX_HELLO, and the worker sends one back.  An
 * older worker that has replaced it answers FCGI_UNKNOWN_TYPE instead.
 *
 * Requests have ids from 1 to MUX_MAX_CALLS.  Each is sent whole, without
 * records of others in between, and so is each response.  Nobody stops reading
 * such a connection, so a response that must be streamed or waited for cannot
 * use it.  The worker sends such a request back with FCGI_CANT_MPX_CONN, having
 * done nothing, and the gateway retries it on a connection of its own.
 *
 * A worker that stops reads no more, answers what it has read, and sends
 * MUX_GOODBYE: no request that is still unanswered has been executed.
 */
#ifndef PROTOCOL_MUX_H
#define PROTOCOL_MUX_H

#define MUX_OFFER 0x6d

/* Types of management records, which have no content. */
#define MUX_HELLO   64
#define MUX_GOODBYE 65

#define MUX_MAX_CALLS     512
#define MUX_REQUEST_BYTES 8192 /* at most, with the headers of its records */

/*
 * On all the gateway's connections to a worker: see unix_socket_connect_as().
 */
#define MUX_GATEWAY_LABEL "rill-gateway"

#endif
