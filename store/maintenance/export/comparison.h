/*
 * comparison - whether this store has, or had, an event of another store.
 *
 * An event is identified by its stream and id.  Numbers and positions differ
 * once two histories have parted.
 */
#ifndef STORE_MAINTENANCE_EXPORT_COMPARISON_H
#define STORE_MAINTENANCE_EXPORT_COMPARISON_H

#include <stdbool.h>

#include "lib/err.h"

struct event_line;
struct page;
struct txn;

enum event_presence {
	PRESENCE_MISSING, /* or its id belongs to an event with other content */
	PRESENCE_SHARED,
	PRESENCE_DELETED, /* still stored, but hidden */
	PRESENCE_SCAVENGED,
	PRESENCE_ERASED,
	PRESENCE_UNKNOWN, /* the stream has forgotten the ids of that time */
	PRESENCES
};

struct comparison {
	enum event_presence presence;
	bool is_in_place; /* it has the same position and time in both */
};

/* The page is scratch memory, and is reset.  Fails as txn.h says. */
enum err comparison_look_up(struct txn *, const struct event_line *,
    struct page *, struct comparison *);

#endif
