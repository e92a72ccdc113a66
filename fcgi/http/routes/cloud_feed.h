/*
 * cloud_feed - a feed that is polled for its next events, as http-feeds.org
 * describes it: a batch of CloudEvents after lastEventId.
 *
 * See docs/cloudevents.md.
 */
#ifndef FCGI_HTTP_ROUTES_CLOUD_FEED_H
#define FCGI_HTTP_ROUTES_CLOUD_FEED_H

#include "lib/slice.h"

struct request;

/* Of a stream, or $all.  The request is answered, or waits, see poll.h. */
void cloud_feed_serve(struct request *, struct slice stream);

#endif
