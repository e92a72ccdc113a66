/*
 * live_feed - a feed that stays open: what there is, then what comes.
 *
 * See docs/live-feeds.md.  It is sent in pieces, as server-sent events, and
 * waits without a thread in between.
 */
#ifndef FCGI_HTTP_ROUTES_LIVE_FEED_H
#define FCGI_HTTP_ROUTES_LIVE_FEED_H

#include "lib/slice.h"

struct request;

/*
 * Serve a request for a stream, or $all, from its start or on: it is answered,
 * or waits in WAIT_LIVE.
 */
void live_feed_serve(struct request *, struct slice stream);

#endif
