/*
 * multi_append - one request that appends to several streams, whole or not at
 * all.
 *
 * What rill-projector sends for a projection is written with the rights of its
 * owner, except for the streams that projections have of their own.  Of the
 * reserved streams it writes to no others; to the metadata of the rest only as
 * their first, with "expectedVersion": -1.  What is refused is answered with
 * 409 and "refused": true, so that it is not tried again.
 */
#ifndef FCGI_HTTP_ROUTES_MULTI_APPEND_H
#define FCGI_HTTP_ROUTES_MULTI_APPEND_H

struct request;

/* The handler of POST /streams. */
void multi_append_serve(struct request *);

#endif
