/*
 * fastcgi - the records in which a worker is asked, and in which it answers.
 *
 * A request has the id 1, unless it is given another for a multiplexed
 * connection.
 */
#ifndef GATEWAY_UPSTREAM_FASTCGI_H
#define GATEWAY_UPSTREAM_FASTCGI_H

#include <stdbool.h>

#include "lib/buf.h"
#include "lib/net/fastcgi.h"

enum fastcgi_stream { FASTCGI_PARAMS = 4, FASTCGI_STDIN = 5 };

/* Begin a request, after which the worker keeps the connection open. */
void fastcgi_add_begin(struct buf *);

/* Add content to one of the request's streams; nothing if it is empty. */
void fastcgi_add_content(struct buf *, enum fastcgi_stream, struct slice);

/* End the stream. */
void fastcgi_add_end(struct buf *, enum fastcgi_stream);

/* Ask the worker to end the request; nothing more of it may follow. */
void fastcgi_add_abort(struct buf *);

/* Give another id to the whole records that are in it from an offset on. */
void fastcgi_set_id(struct buf *, size_t from, unsigned int id);

/* Add a record that has no content, and belongs to no request. */
void fastcgi_add_management(struct buf *, int type);

/* What has come of a worker's answer.  An empty one is {0}. */
struct fastcgi_reader {
	unsigned char header[8];
	unsigned char end[8]; /* what FCGI_END_REQUEST says */
	size_t nheader;       /* bytes of the header that have come */
	size_t nend;
	size_t content, padding; /* bytes of the record that are to come */
	bool is_multiplexed;     /* records may have any id */
};

enum fastcgi_event {
	FASTCGI_MORE,       /* all was read; more must come */
	FASTCGI_OUTPUT,     /* *content is a part of the answer */
	FASTCGI_END,        /* the request is done */
	FASTCGI_REFUSED,    /* the worker gives it up */
	FASTCGI_SENT_BACK,  /* it needs a connection of its own */
	FASTCGI_MANAGEMENT, /* a record of no request has ended */
	FASTCGI_BROKEN      /* this is no FastCGI: close the connection */
};

/*
 * Read on in *rest, in pieces of any size.  The content lies in what *rest was.
 */
enum fastcgi_event fastcgi_read(
    struct fastcgi_reader *, struct slice *rest, struct slice *content);

/* Of the record that the last event was about. */
unsigned int fastcgi_id(const struct fastcgi_reader *);
int fastcgi_type(const struct fastcgi_reader *);

/* After FASTCGI_END. */
uint32_t fastcgi_app_status(const struct fastcgi_reader *);

#endif
