/*
 * peer_append - writing to another server, by gRPC calls that KurrentDB has,
 * or else by AtomPub (peer_atom.h), where an append has exactly one event.
 *
 * Nothing is retried, because KurrentDB may write a retry again.  After a
 * failure the caller has to look at what the peer has.  Failures are not
 * reported: peer.call.why has a sentence.  migrate/sources/grpc_read.h reads.
 */
#ifndef MIGRATE_WAY_BACK_PEER_APPEND_H
#define MIGRATE_WAY_BACK_PEER_APPEND_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/node_client/http.h"
#include "lib/slice.h"
#include "store/events/event_record.h"

struct event_page;

/* What KurrentDB accepts in one append, as peer_event_size() counts. */
#define PEER_MAX_APPEND ((size_t)1 << 20)

#define PEER_NO_STREAM EVENT_NUMBER_NONE
#define PEER_ANY       (-2)

/* The caller sets http, which it lends; all else is zero at first. */
struct peer {
	struct ctl_http *http;
	struct ctl_call call; /* the last one */
	bool lacks_batches;   /* it has no BatchAppend */
};

struct peer_append {
	struct slice stream;
	int64_t expected; /* the stream's last number, or one of the above */
	/* Their id, type, data, metadata and content type are sent. */
	const struct event *events;
	size_t n;

	/*
	 * Out.  Nothing was written after ERR_WRONG_VERSION, ERR_DELETED,
	 * ERR_DENIED, ERR_TOO_LARGE, ERR_INVALID, and ERR_BUSY: it was not
	 * sent.  After ERR_UNAVAILABLE that is unknown.
	 */
	enum err outcome;
	int64_t last;    /* the stream's, with ERR_OK and ERR_WRONG_VERSION */
	uint64_t commit; /* the position in the peer's $all; 0: not given */
};

size_t peer_event_size(const struct event *);

/* Returns its outcome. */
enum err peer_append(struct peer *, struct peer_append *);

/*
 * Send them in their order, many at a time, but only one for a stream and its
 * metadata.  None is begun after one has failed, or once the user interrupts.
 * Returns the outcome of the first that is not ERR_OK.
 */
enum err peer_append_all(struct peer *, struct peer_append *, size_t n);

/* Delete a stream for good, unless it is.  Fails as rpc_call(). */
enum err peer_tombstone(struct peer *, struct slice stream);

/*
 * A stream's last number, even if its events are hidden; PEER_NO_STREAM if it
 * never had any.  It writes nothing.  ERR_DELETED, or as rpc_call().
 */
enum err peer_last_number(struct peer *, struct slice stream, int64_t *last);

/*
 * The newest event that a stream shows, if any; the caller frees the page.
 * ERR_DELETED, or as rpc_call().
 */
enum err peer_read_newest(
    struct peer *, struct slice stream, struct event_page *);

#endif
