/*
 * http1_proxy - a connection that is handed on to the web server.
 *
 * The web server is told the client's address by a line of the PROXY protocol;
 * then bytes go both ways as they come, and as fast as they are read.
 */
#ifndef GATEWAY_HTTP1_PROXY_H
#define GATEWAY_HTTP1_PROXY_H

#include <stdbool.h>
#include <sys/queue.h>
#include <uv.h>

#include "gateway/output_buffer.h"

struct gateway;

/* One of its two connections. */
struct proxy_side {
	uv_stream_t *stream;
	struct output_buffer output; /* what the other has said */
	struct http1_proxy *proxy;
	struct proxy_side *other;
	bool has_ended; /* it says nothing more */
	bool is_told;   /* that the other says nothing more */
	bool is_deaf;   /* it takes nothing more */
	uv_shutdown_t end;
};

struct http1_proxy {
	struct gateway *gateway;
	struct proxy_side client, server;
	uv_pipe_t pipe; /* to the web server */
	unsigned int nopen;
	unsigned int
	    nquiet;      /* http1_proxy_check()s since a side took something */
	bool has_answer; /* the web server was the last to say something */
	int64_t told_ms; /* when a side was told of the other's end */
	LIST_ENTRY(http1_proxy) link;
};

/*
 * Take a connection, which is freed at its end, and what was read from it.
 * False: the web server has no room for it yet, and nothing was taken.
 */
bool http1_proxy_begin(struct gateway *, uv_tcp_t *, struct slice first);

/*
 * To be called each PROXY_CHECK_MS, with uv_now(): end it if only one side
 * has, and the other has nothing to add.
 */
#define PROXY_CHECK_MS 250
void http1_proxy_check(struct http1_proxy *, int64_t now);

void http1_proxy_close(struct http1_proxy *);

#endif
