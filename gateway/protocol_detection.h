/*
 * door - a connection that has not said yet what it speaks.
 *
 * One that begins with HTTP/2's preface becomes a session.  Any other speaks
 * HTTP/1.1: it is handed on to the web server, or told where to go.  A request
 * for /gateway/metrics is answered here.
 */
#ifndef GATEWAY_PROTOCOL_DETECTION_H
#define GATEWAY_PROTOCOL_DETECTION_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>
#include <uv.h>

#include "gateway/output_buffer.h"

struct gateway;

struct door {
	struct gateway *gateway;
	uv_tcp_t *tcp;
	int64_t since_ms;
	struct buf said; /* not enough to know what it speaks */
	struct output_buffer output;
	bool is_answered; /* the client is to close it */
	bool is_waiting;  /* the web server has no room for it yet */
	uv_shutdown_t end;
	TAILQ_ENTRY(door) link;
};

/* Take a connection that was accepted; it is freed at its end. */
void door_open(struct gateway *, uv_tcp_t *);

/*
 * To be called each second, with uv_now(): close it if it has said nothing in
 * time, or hand it on if it waits for that, which frees it.
 */
void door_check(struct door *, int64_t now);

void door_close(struct door *);

#endif
