/*
 * mux_call - a request that has come whole on a multiplexed connection.
 *
 * libfcgi reads only from a connection that has one request.  So this one is
 * taken apart here, into the parameters and the stream that libfcgi would give.
 */
#ifndef FCGI_SERVER_FASTCGI_MUX_CALL_H
#define FCGI_SERVER_FASTCGI_MUX_CALL_H

#include <fcgiapp.h>
#include <stdbool.h>
#include <sys/queue.h>

#include "lib/slice.h"

struct front_peer;
struct mux;

struct mux_call {
	struct mux *mux;               /* on which it came */
	const struct front_peer *peer; /* of the mux */
	STAILQ_ENTRY(mux_call) link;
	int id;
	bool has_more;     /* more were queued when it was popped */
	bool is_sent_back; /* instead of being answered */
	FCGX_Stream body;
	size_t size;  /* of all, with the strings and the body behind envp */
	char *envp[]; /* NAME=value; ends with NULL */
};

/*
 * Copy a request from its records, as records_request_size() has found them.
 * NULL: it is malformed, or longer than MUX_REQUEST_BYTES.
 */
struct mux_call *mux_call_new(struct slice records);

/* It is wiped, since it may have a password. */
void mux_call_free(struct mux_call *);

#endif
