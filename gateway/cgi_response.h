/*
 * answer - what a worker says, as CGI has it, taken apart.
 *
 * Header lines, an empty line, and the body to its end.  With the header
 * "Transfer-Encoding: chunked" the body is in chunks, and behind the last one
 * stand trailers.  The lines are bounded, and hold nothing that HTTP/2 forbids.
 */
#ifndef GATEWAY_CGI_RESPONSE_H
#define GATEWAY_CGI_RESPONSE_H

#include <stdbool.h>

#include "store/base/buf.h"

/* Of all headers, or all trailers.  nghttp2 sends no more than 65536 bytes. */
#define ANSWER_LINES_MAX  32768
#define ANSWER_FIELDS_MAX 128

enum answer_part {
	ANSWER_HEAD,
	ANSWER_BODY,
	ANSWER_CHUNK_SIZE,
	ANSWER_CHUNK,
	ANSWER_CHUNK_END,
	ANSWER_TRAILERS,
	ANSWER_DONE
};

/* A new one is {0}. */
struct answer {
	enum answer_part part; /* that is read next */
	struct buf head;       /* lines, for answer_field() */
	struct buf trailers;   /* likewise */
	size_t line;           /* where the one begins that is being read */
	unsigned int nlines;
	int status; /* 200 if the head does not say */
	bool is_chunked;
	bool has_length; /* it said so */
	bool has_size;   /* a digit of a chunk's size has come */
	bool is_in_size; /* more of them may come */
	uint64_t chunk;  /* bytes of it that are to come */
};

void answer_fini(struct answer *);

enum answer_event {
	ANSWER_MORE,     /* all was read; more must come */
	ANSWER_HAS_HEAD, /* status and head are there */
	ANSWER_HAS_BODY, /* *piece is a part of the body */
	ANSWER_IS_WHOLE, /* the trailers are there, and nothing comes after them
			  */
	ANSWER_BROKEN /* this is no answer: *piece is a sentence that says why
		       */
};

/* Read on in *rest, in pieces of any size. */
enum answer_event answer_read(
    struct answer *, struct slice *rest, struct slice *piece);

/* Whether it is whole if nothing more comes. */
bool answer_may_end(const struct answer *);

struct answer_field {
	struct slice name; /* in lower case */
	struct slice value;
};

/*
 * Take the next field off *lines, which begins as buf_slice(&head) or
 * buf_slice(&trailers).  "status" is left out, and so is what concerns a
 * connection and is forbidden in HTTP/2.  False: there is none left.
 */
bool answer_take_field(struct slice *lines, struct answer_field *);

#endif
