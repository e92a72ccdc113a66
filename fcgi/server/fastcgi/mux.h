/*
 * mux - the worker's side of multiplexed connections: see protocol/mux.h.
 *
 * One thread reads all calls that have come on one, and puts them into the call
 * queue.  Any thread takes them from there, so a slow call holds up no other.
 * Responses are collected while more are about to follow, and written together.
 * No thread waits for the gateway to read them.
 */
#ifndef FCGI_SERVER_FASTCGI_MUX_H
#define FCGI_SERVER_FASTCGI_MUX_H

#include <stdbool.h>

#include "fcgi/server/reply.h"

struct mux_call;
struct muxes;

/* What an event of epoll points to.  Whoever gets the event calls is_ready. */
struct epoll_handler {
	void (*is_ready)(struct epoll_handler *);
};

/*
 * epoll is borrowed; it also reports when the call queue has calls.  NULL:
 * errno.
 */
struct muxes *muxes_new(int epoll);

/* When all calls are answered: send what is left.  Accepts NULL inside. */
void muxes_free(struct muxes **);

/* Whether these first bytes of a connection ask for it to be multiplexed. */
bool muxes_are_wanted(struct slice bytes);

/* Take over such a connection.  It is closed if there is no space for it. */
void muxes_add(struct muxes *, int fd);

bool muxes_has_any(struct muxes *);

/* When the worker stops: what has come is still read, and no more can come. */
void muxes_close(struct muxes *);

/*
 * The oldest call in the call queue.  NULL: there is none, and all was flushed.
 */
struct mux_call *muxes_pop(struct muxes *);

/* Write the responses that have been collected. */
void muxes_flush(struct muxes *);

/*
 * Both end the call and free it.  is_followed: the caller has more to answer at
 * once, and calls muxes_flush() afterwards.
 */
void mux_reply(struct mux_call *, struct answer, bool is_followed);
void mux_send_back(struct mux_call *);

#endif
