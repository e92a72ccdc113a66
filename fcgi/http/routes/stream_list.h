/*
 * stream_list - the list of streams.  See fcgi/openapi.json.
 */
#ifndef FCGI_HTTP_ROUTES_STREAM_LIST_H
#define FCGI_HTTP_ROUTES_STREAM_LIST_H

struct request;

/* Reply with a page of them, by name: the reply is complete, or it waits. */
void stream_list_serve(struct request *);

#endif
