/*
 * caching - what caches may do with an answer.
 *
 * See docs/http-api.md, "Caching".
 */
#ifndef FCGI_HTTP_CACHING_H
#define FCGI_HTTP_CACHING_H

#include <stdbool.h>
#include <stdint.h>

#include "fcgi/http/etag.h"

struct request;
struct stream;

/*
 * Call it before there are threads.  No cache may keep a temporary store's
 * events, and its ETags are not those of any other store.
 */
void caching_init(const char *data);

/* False if the node requires sign-in: a shared cache would serve anybody. */
bool caching_may_be_public(const struct request *);

/* Add Cache-Control and Vary for what only an erasure changes. */
void caching_forever(struct request *, const struct stream *);

/* Add them for something that has to be asked for each time. */
void caching_never(struct request *);

/* Add them for something that changes, with this ETag. */
void caching_briefly(
    struct request *, const struct stream *, const struct etag *);

/*
 * The tag of what the request's page shows: events up to this position.  hidden
 * is 0, or a number that changes with the events that are left out, for
 * settings hide them or scavenging removed them.  If links of the page are
 * followed, it also depends on which of them lead to something that this reader
 * may see.  And it depends on which events are erased.
 */
struct etag caching_tag(struct request *, int64_t position, int64_t hidden);

/*
 * Whether the client has what this tag is of; and then, when the headers above
 * have been added, the answer that says so, a 304.
 */
bool caching_is_kept(struct request *, const struct etag *);
void caching_reply_kept(struct request *, const struct etag *);

/*
 * Turn a complete answer to a GET into a 304 if the client has it, or into a
 * 412 if If-Match names another.
 */
void caching_settle(struct request *);

/* Add Cache-Control and Vary for the node's statistics: one second. */
void caching_for_stats(struct request *);

/* Likewise for /metrics, whose contents depend on who asks. */
void caching_for_metrics(struct request *);

/* Answer from the response cache.  False: the handler has to run. */
bool caching_find_response(struct request *);

/*
 * Offer a complete response to it.  The tag, unless NULL, can earn a later
 * request a 304 even if the response does not carry it.
 */
void caching_store_response(
    struct request *, const struct stream *, const struct etag *);

#endif
