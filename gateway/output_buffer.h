/*
 * output_buffer - what is to be written to a connection.
 *
 * Bytes are gathered while events are dealt with, and written before the loop
 * waits again: with one system call, if the other side has space.
 */
#ifndef GATEWAY_OUTPUT_BUFFER_H
#define GATEWAY_OUTPUT_BUFFER_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>
#include <uv.h>

#include "lib/buf.h"

/* So many bytes may wait; who has more to write had better wait, too. */
#define OUTPUT_BUFFER_FULL 65536

struct output_buffer;

/* Those that have something to write. */
struct output_queue {
	uv_prepare_t before_waiting;
	TAILQ_HEAD(output_list, output_buffer) due;
	struct buf records; /* space for TLS to encrypt one write */
};

/* Callbacks, which may be NULL.  The owner is the data of the stream. */
struct output_events {
	/* Add to out what is to be written. */
	void (*fill)(void *owner);
	/* All has been written. */
	void (*written)(void *owner);
	/* The other side takes nothing more, or memory has run out. */
	void (*broken)(void *owner);
};

struct output_buffer {
	struct buf out; /* add to it, then call output_buffer_flush() */
	const struct output_events *events;
	uv_stream_t *to;
	struct buf sending; /* the system takes it when it has space */
	uv_write_t request;
	struct output_queue *all;
	uint64_t total;    /* bytes that have ever left out */
	uint64_t *counter; /* grows with that; may be NULL */
	/*
	 * At the last output_buffer_is_draining(): how many of those had been
	 * sent, and whether others were waiting.
	 */
	uint64_t sent;
	bool was_blocked;
	bool is_due;
	TAILQ_ENTRY(output_buffer) link;
};

void output_queue_init(struct output_queue *, uv_loop_t *);
void output_queue_fini(struct output_queue *);

/* Write now: flushed buffers do not keep the loop alive.  False: none was. */
bool output_queue_write(struct output_queue *);

void output_buffer_init(struct output_buffer *, struct output_queue *,
    uv_stream_t *to, const struct output_events *);

/* In the callback of uv_close(), by which its connection was closed. */
void output_buffer_fini(struct output_buffer *);

/* Have fill called, and all written, before the loop waits again. */
void output_buffer_flush(struct output_buffer *);

/* Write what fits now, to a pipe that is about to be closed. */
void output_buffer_write_last(struct output_buffer *);

/* How many bytes the other side has not taken. */
size_t output_buffer_left(const struct output_buffer *);

/* Whether so much is left that the owner should stop adding to it. */
bool output_buffer_is_full(const struct output_buffer *);

/*
 * Whether bytes that waited for space at the last call have been sent since.
 * That shows a peer that reads slowly.  A write alone shows nothing: the kernel
 * of a frozen peer takes bytes until its buffer is full.  For TCP sockets only.
 */
bool output_buffer_is_draining(struct output_buffer *);

#endif
