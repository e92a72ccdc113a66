/*
 * quiet - who writes to the other server, as its $all shows.
 *
 * No call keeps administrators from writing, so quiet is observed, not
 * enforced.  Whatever cannot be told to be the server's counts as a client's.
 */
#ifndef MIGRATE_SWITCH_QUIET_H
#define MIGRATE_SWITCH_QUIET_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct ctl_http;
struct migrate_event;
struct migrate_source;

enum write_origin {
	ORIGIN_SERVER,     /* elections, scavenges, statistics, index links */
	ORIGIN_PROGRESS,   /* of groups and connectors; parked messages */
	ORIGIN_PROJECTION, /* output, states and checkpoints */
	ORIGIN_DEFINITION, /* a group, projection or connector was changed */
	ORIGIN_CLIENT,     /* a foreign write, unless the caller made it */
	ORIGINS
};

/*
 * The event may be omitted.  Output to an ordinary stream counts as a client's:
 * see output.h.  The $metadata that a server adds when it revives a
 * stream looks like a client's: only the write before it tells them apart.
 */
enum write_origin quiet_classify(const struct migrate_event *);

/* What a server has written since some point.  All zero at first. */
struct quiet_watch {
	struct migrate_source *source;
	struct ctl_http *http;
	struct json_t *projections; /* for output_ask_peer() */
	uint64_t counts[ORIGINS];
	struct json_t *streams; /* the first few that clients wrote, as keys */
	bool has_more_streams;
	bool is_at_end; /* the last look left nothing unread */
	bool has_fetched_ahead;
};

/* Watch from a cursor of source.h on, over a connection of its own. */
void quiet_watch_open(
    struct quiet_watch *, const struct ctl_http *, const char *cursor);
void quiet_watch_close(struct quiet_watch *);

/*
 * Count what has been written since the last look, up to the end or for this
 * long.  Fails as migrate_source_next(), and reports that.
 */
enum err quiet_watch_look(struct quiet_watch *, int64_t budget_ms);

/* Forget what has been counted. */
void quiet_watch_reset(struct quiet_watch *);

/* Print a line that names those streams.  False: there are none. */
bool quiet_watch_print(const struct quiet_watch *);

#endif
