/*
 * documents - the JSON bodies of requests about connectors, and of responses.
 */
#ifndef FCGI_HTTP_ROUTES_CONNECTORS_DOCUMENTS_H
#define FCGI_HTTP_ROUTES_CONNECTORS_DOCUMENTS_H

#include <jansson.h>

struct request;

/* An object, which the caller drops.  NULL: the request has failed. */
json_t *document_read(struct request *);

/* Drops it.  NULL stands for a failure, which may have been recorded. */
void document_reply(struct request *, json_t *);

#endif
