/*
 * peer - what a comparison reads of a server beside its log, by gRPC or HTTP.
 *
 * The calls retry for timeout_ms, see ctl_http_retry(), and return what
 * ctl_http_call() does.  They report nothing: call says why one has failed.
 */
#ifndef MIGRATE_COMPARISON_PEER_H
#define MIGRATE_COMPARISON_PEER_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/node_client/http.h"
#include "migrate/kurrentdb/event_page.h"

#define PEER_WINDOW 32   /* events at once */
#define PEER_NEWEST (-1) /* in place of a number */

struct peer {
	struct ctl_http *http;
	int64_t timeout_ms;
	struct ctl_call call;
};

/* What readers get of a stream from some number on. */
struct peer_window {
	struct event_page page; /* the caller frees it */
	int64_t to; /* up to here it has all of them; INT64_MAX: to the end */
	bool is_deleted; /* for good */
};

/* A stream that does not exist has no events. */
enum err peer_read(
    struct peer *, struct slice stream, int64_t from, struct peer_window *);

/* An event that the peer's log has had.  After a rollback it is gone. */
struct peer_anchor {
	struct guid id;                 /* zero: there is none */
	struct log_position at;         /* zero with AtomPub */
	char cursor[EVENT_PAGE_CURSOR]; /* behind it */
};

/* Make it the last event of a page that has some. */
void peer_anchor_set(struct peer_anchor *, const struct event_page *);

/* ERR_NO_EVENT: the peer has lost or scavenged it, or is another. */
enum err peer_anchor_check(struct peer *, const struct peer_anchor *);

#endif
