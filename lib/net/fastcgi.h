/*
 * fastcgi - FastCGI's records and name-value pairs, for gateway and worker.
 *
 * Content is never copied when it is read: slices point into the input.  Only
 * libfcgi's constants and layouts are used here, so it need not be linked.
 */
#ifndef LIB_NET_FASTCGI_H
#define LIB_NET_FASTCGI_H

#include <fastcgi.h>
#include <stdbool.h>

#include "lib/buf.h"

#define FASTCGI_MAX_CONTENT 65528 /* a multiple of 8, as FastCGI advises */

void fastcgi_add_pair(struct buf *, struct slice name, struct slice value);

static inline void
fastcgi_add_string(struct buf *b, const char *name, const char *value)
{
	fastcgi_add_pair(b, slice_str(name), slice_str(value));
}

/* Take a pair off *rest.  False: no whole pair is left. */
bool fastcgi_take_pair(
    struct slice *rest, struct slice *name, struct slice *value);

/* The header of a record with n bytes of content and no padding. */
FCGI_Header fastcgi_encode_header(int type, int id, size_t n);

/* Add as many records as the content needs; none if it is empty. */
void fastcgi_add_records(struct buf *, int type, int id, struct slice content);

enum fastcgi_stream {
	FASTCGI_PARAMS = FCGI_PARAMS,
	FASTCGI_STDIN = FCGI_STDIN
};

/* Begin a request with the id 1.  The connection stays open after it. */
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

struct fastcgi_header {
	int version, type, id;
	size_t length, padding;
};

/* Read a whole record off *rest.  False: none is left. */
bool fastcgi_read_record(
    struct slice *rest, struct fastcgi_header *, struct slice *content);

/* For records that arrive in pieces of any size.  A new one is {0}. */
struct fastcgi_reader {
	struct fastcgi_header header; /* of the record that was read last */
	size_t content, padding; /* bytes of that record that are to come */
	unsigned char raw[FCGI_HEADER_LEN], end[sizeof(FCGI_EndRequestBody)];
	size_t nraw;
	bool is_multiplexed; /* responses may have any id */
};

/*
 * Read what *rest has of one record, once its header is whole; *content may be
 * empty.  False: all was read, and more must come.
 */
bool fastcgi_read_piece(
    struct fastcgi_reader *, struct slice *rest, struct slice *content);

enum fastcgi_event {
	FASTCGI_MORE,       /* all was read; more must come */
	FASTCGI_OUTPUT,     /* *content is a part of the response */
	FASTCGI_END,        /* the request is done */
	FASTCGI_REFUSED,    /* the worker gives it up */
	FASTCGI_SENT_BACK,  /* it needs a connection of its own */
	FASTCGI_MANAGEMENT, /* a record of no request has ended */
	FASTCGI_BROKEN      /* this is no FastCGI: close the connection */
};

/* Read a worker's response up to its next event. */
enum fastcgi_event fastcgi_read(
    struct fastcgi_reader *, struct slice *rest, struct slice *content);

/* After FASTCGI_END. */
uint32_t fastcgi_app_status(const struct fastcgi_reader *);

#endif
