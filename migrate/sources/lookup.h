/*
 * lookup - a few events of the source, at a place in its $all or in a stream,
 * by gRPC or by HTTP.
 *
 * The caller frees the page, which is empty after a failure.  By AtomPub events
 * have no positions, and may lack their data.  Transient failures are retried
 * as source.h does.  The rest are those of ctl_http_call(), and are reported,
 * except the ones that are named here.
 */
#ifndef MIGRATE_SOURCES_LOOKUP_H
#define MIGRATE_SOURCES_LOOKUP_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "migrate/kurrentdb/event_page.h"

struct ctl_http;

struct lookup {
	struct ctl_http *http;
	bool is_rill;
	bool waits; /* for as long as the server does not answer */
};

/*
 * The first event of $all from a position on, if there is one.  ERR_PAST_END:
 * the server knows no such position.
 */
enum err lookup_at(
    const struct lookup *, struct log_position, struct event_page *);

/*
 * The last events of $all below a commit position, the oldest first: at most
 * count, and fewer behind a Rill's gap.  ERR_PAST_END as above.
 */
enum err lookup_before(
    const struct lookup *, uint64_t commit, size_t count, struct event_page *);

/*
 * What readers get of a stream, the oldest first.  None is left out from the
 * given number up to the one that "from" is moved to, which is INT64_MAX if no
 * more follow.  A stream that is deleted or unknown has no events.
 */
struct stream_lookup {
	struct slice stream;
	int64_t from;
	size_t count; /* at most; at least 1 */
};
enum err lookup_stream(
    const struct lookup *, struct stream_lookup *, struct event_page *);

/* Its newest event, if readers get any.  ERR_DELETED: it has a tombstone. */
enum err lookup_newest(
    const struct lookup *, struct slice stream, struct event_page *);

#endif
