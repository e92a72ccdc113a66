/*
 * streams - reading the streams in which a server keeps its groups.
 */
#ifndef MIGRATE_GROUPS_STREAMS_H
#define MIGRATE_GROUPS_STREAMS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"

/* Each of its events lists all groups that existed when it was written. */
#define GROUP_CONFIG_STREAM "$persistentSubscriptionConfig"

struct migrate_context;
struct event;
struct json_t;

/* each runs outside of transactions.  It ends the walk by ERR_TAKEN. */
struct migrate_walk {
	struct slice stream;
	bool is_forward; /* only on a server; else the newest comes first */
	enum err (*each)(void *arg, const struct event *);
	void *arg;
	uint64_t visited; /* out */
};

/* Walk its copy here, down to $tb, including what $maxCount hides. */
enum err migrate_walk_copy(
    const struct migrate_context *, struct migrate_walk *);

/*
 * Walk it on the server.  ERR_NO_STREAM: this source cannot be read by name.
 * The server's other failures are reported.
 */
enum err migrate_walk_server(
    const struct migrate_context *, struct migrate_walk *);

/* An event's data, which the caller drops; NULL: it is not JSON. */
struct json_t *migrate_walk_parse(const struct event *);

#endif
