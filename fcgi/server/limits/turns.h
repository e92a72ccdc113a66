/*
 * turns - how many of a worker's threads are at work at a time.
 *
 * More threads than processors only get in each other's way: a request costs a
 * quarter more when each is served by another thread than the last one, whose
 * memory is cold.  But a thread that waits, for a disk, another node or a slow
 * web server, must not keep others from working.  So a thread takes one of few
 * turns before it accepts a request, and keeps it from request to request.  It
 * gives the turn up when it is about to wait, and loses it when it stays with
 * one request while others come.
 */
#ifndef FCGI_SERVER_LIMITS_TURNS_H
#define FCGI_SERVER_LIMITS_TURNS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct turns;

/* What a thread has; all zero at first. */
struct turn {
	atomic_bool is_held;
	bool has_waited;         /* with the last request */
	_Atomic uint32_t served; /* requests so far */
	uint32_t seen;           /* of these, at the last look */
};

/* Make n turns, for at most max threads. */
struct turns *turns_new(unsigned int n, unsigned int max);
void turns_free(struct turns **);

/* Add a thread, once.  Its struct turn must stay until turns_free(). */
void turns_join(struct turns *, struct turn *);

/*
 * To be called before each request: wait for a turn, unless the thread has one.
 * A thread that gave its turn up during the last request does not wait:
 * requests that wait, as for the disk, are served better together.
 */
void turns_take(struct turns *, struct turn *);

/* Give the turn up, if the thread has one: it is about to wait. */
void turns_give(struct turns *, struct turn *);

/*
 * To be called now and then, with whether requests wait to be accepted.  If
 * they did at the last call, too, a thread that has come to no other request
 * since loses its turn.
 */
void turns_look(struct turns *, bool requests_wait);

/* Let all threads go on without a turn, now and from now on. */
void turns_close(struct turns *);

#endif
