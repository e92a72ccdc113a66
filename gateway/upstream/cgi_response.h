/*
 * cgi_response - an incremental parser of a worker's response.
 *
 * A response is header lines, an empty line and a body.  After the header
 * "Transfer-Encoding: chunked", the body comes in chunks, and trailers
 * follow it.  Headers and trailers are bounded, and valid in HTTP/2.
 */
#ifndef GATEWAY_UPSTREAM_CGI_RESPONSE_H
#define GATEWAY_UPSTREAM_CGI_RESPONSE_H

#include <stdbool.h>

#include "lib/buf.h"

/* Of all headers, or all trailers.  nghttp2 sends no more than 65536 bytes. */
#define CGI_LINES_MAX  32768
#define CGI_FIELDS_MAX 128

enum cgi_part { CGI_HEAD, CGI_BODY, CGI_CHUNKS, CGI_TRAILERS, CGI_DONE };

/* A chunk is: size [extension] CR LF data CR LF. */
enum cgi_chunk_state {
	CGI_SIZE,
	CGI_EXTENSION,
	CGI_SIZE_LF,
	CGI_DATA,
	CGI_DATA_LF
};

/* A new one is {0}. */
struct cgi_response {
	enum cgi_part part;        /* that is read next */
	struct buf head, trailers; /* lines, for cgi_take_field() */
	size_t line;               /* offset of the line that is being read */
	unsigned int nlines;
	int status; /* 200 if the head has no Status */
	bool is_chunked;
	bool has_length; /* the head has a Content-Length */
	enum cgi_chunk_state chunk_state;
	uint64_t chunk_left; /* bytes of data that are to come */
	size_t size_line;    /* bytes read of the line with the chunk's size */
};

void cgi_response_fini(struct cgi_response *);

/* Takes a piece of the decoded body.  False: the response is to fail. */
typedef bool cgi_body_f(void *owner, struct slice piece);

/*
 * Parse the next bytes, however the response is cut up.  Returns NULL, or a
 * sentence for the log; after that the response must not be read further.
 */
const char *cgi_response_read(
    struct cgi_response *, struct slice, cgi_body_f *, void *owner);

/* Whether the response is complete if nothing more comes. */
bool cgi_response_may_end(const struct cgi_response *);

struct cgi_field {
	struct slice name; /* in lower case */
	struct slice value;
};

/*
 * Take the next field off *lines, which begins as buf_slice(&head) or
 * buf_slice(&trailers).  It skips "status" and the connection-specific fields
 * that HTTP/2 forbids.  False: there is none left.
 */
bool cgi_take_field(struct slice *lines, struct cgi_field *);

#endif
