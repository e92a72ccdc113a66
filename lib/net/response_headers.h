/*
 * response_headers - the headers and trailers of a response that libcurl gets.
 *
 * Only the last response of a transfer counts, not a redirect or a 100 before
 * it.  curl_easy_header() does the same, but only since libcurl 7.83.
 */
#ifndef LIB_NET_RESPONSE_HEADERS_H
#define LIB_NET_RESPONSE_HEADERS_H

#include <curl/curl.h>
#include <stddef.h>

#include "lib/slice.h"

/* Lines that would take a response beyond either of these are ignored. */
#define RESPONSE_HEADERS_MAX       1000
#define RESPONSE_HEADERS_MAX_BYTES (300 << 10)

/* Zeroed, it is empty. */
struct response_headers {
	struct response_header *newest;
	size_t n, bytes; /* of the lines so far */
};

/* Empty it, and have the handle's next transfer fill it.  It must not move. */
void response_headers_collect(struct response_headers *, CURL *);

/* Take in one line of a response's head or trailers, with its line end. */
void response_headers_add(struct response_headers *, struct slice line);

/*
 * The value of the first with this name, in any case, without blanks around it;
 * or NULL.  It is borrowed until the next transfer.
 */
const char *response_headers_find(
    const struct response_headers *, const char *name);

/* It is empty afterwards. */
void response_headers_fini(struct response_headers *);

#endif
