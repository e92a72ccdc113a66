/*
 * append - appends to one stream, and its deletion.
 */
#ifndef FCGI_HTTP_ROUTES_APPEND_H
#define FCGI_HTTP_ROUTES_APPEND_H

#include "lib/slice.h"

struct request;

/*
 * Handlers, for the stream that is the first argument: append what the body
 * has; append one event with the id that is the second argument; delete the
 * stream.
 */
void http_append(struct request *);
void http_append_incoming(struct request *);
void http_delete_stream(struct request *);

/* Append to a metastream; the first argument is the stream that it is of. */
void http_append_metadata(struct request *, struct slice metastream);

#endif
