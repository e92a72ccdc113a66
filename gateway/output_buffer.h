/*
 * outlet - what is to be written to a connection.
 *
 * Bytes are gathered while events are dealt with, and written before the loop
 * waits again: with one system call, if the other side has room.
 */
#ifndef GATEWAY_OUTPUT_BUFFER_H
#define GATEWAY_OUTPUT_BUFFER_H

#include <stdbool.h>
#include <sys/queue.h>
#include <uv.h>

#include "store/base/buf.h"

/* So many bytes may wait; who has more to write had better wait, too. */
#define OUTLET_FULL 65536

struct outlet;

/* Those that have something to write. */
struct outlets {
	uv_prepare_t before_waiting;
	TAILQ_HEAD(outlets_waiting, outlet) due;
};

/* Called back for an outlet; NULL where there is nothing to do. */
struct outlet_events {
	/* Add to out what is to be written. */
	void (*fill)(struct outlet *);
	/* All has been written. */
	void (*written)(struct outlet *);
	/* The other side takes nothing more, or memory has run out. */
	void (*broken)(struct outlet *);
};

struct outlet {
	struct buf out; /* add to it, then call outlet_flush() */
	const struct outlet_events *events;
	uv_stream_t *to;
	struct buf going; /* the system takes it when it has room */
	uv_write_t request;
	struct outlets *all;
	bool is_due;
	TAILQ_ENTRY(outlet) link;
};

void outlets_init(struct outlets *, uv_loop_t *);

void outlet_init(struct outlet *, struct outlets *, uv_stream_t *to,
    const struct outlet_events *);

/* In the callback of uv_close(), by which its connection was closed. */
void outlet_fini(struct outlet *);

/* Have fill called, and all written, before the loop waits again. */
void outlet_flush(struct outlet *);

/* Write what there is room for now: the connection is about to be closed. */
void outlet_write_last(struct outlet *);

/* How many bytes the other side has not taken. */
size_t outlet_left(const struct outlet *);

#endif
