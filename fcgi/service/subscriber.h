/*
 * subscriber - a client that follows a stream or $all from a place onward.
 *
 * A place is an event's number in a stream, or its position in $all.  One that
 * lies beyond the last event may be lost, as after a backup was restored: its
 * subscriber would silently miss every event up to it.
 *
 * A subscriber of gRPC or TCP is live once it has caught up.  From then on it
 * gets every event, even if a deletion or $maxCount hides that before it is
 * read.
 */
#ifndef FCGI_SERVICE_SUBSCRIBER_H
#define FCGI_SERVICE_SUBSCRIBER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fcgi/service/consistent_read.h"

struct entry;
struct filter;

#define SUBSCRIBER_START (-1) /* before the first event */
#define SUBSCRIBER_END   (-2) /* after the last event there is now */

/* How many events are read at a time, unless the protocol wants fewer. */
#define SUBSCRIBER_PAGE 256

/* How long a poll from beyond the last event waits for it, at least. */
#define SUBSCRIBER_TIMEOUT_S 3

struct subscriber {
	/* The protocol fills these in. */
	struct slice stream; /* a name, or $all */
	const struct filter *filter;
	struct read_options options;
	size_t max_events, max_bytes; /* of a page */
	int64_t after; /* the subscriber's place; it advances with each read */
	/*
	 * What becomes of a lost place.  True: the subscriber starts over.
	 * False: it keeps the place, but fails before it is confirmed if the
	 * store has lost events, or in $all, whose positions may be foreign.
	 */
	bool may_start_over;
	bool is_from_atom; /* for subscriber_is_past_end(): feed_read.h */
	bool as_kurrentdb; /* it becomes live, and follows any link */
	bool is_confirmed; /* the client knows that it has subscribed */
	int64_t newest;    /* start this many events before SUBSCRIBER_END */
	int64_t wake_ms, end_ms; /* when to run anyway, and to end; 0: never */
	/* Append the events of the request's page to the reply's body. */
	void (*print)(struct request *, struct subscriber *);

	/* What the last read found. */
	bool by_position;  /* places are positions */
	bool is_caught_up; /* there are no more events for now */
	bool is_missing;   /* the stream does not exist, or is soft-deleted */
	bool starts_over;  /* the page begins with the first event */
	bool may_be_lost;  /* a replica cannot tell yet whether the place is */
	bool is_doubtful;  /* so the subscriber must not be confirmed yet */
	uint64_t offsets_end; /* see source.h */
	size_t passed;        /* events that the filter passed over */

	bool is_live;            /* it has caught up before */
	int64_t page_from;       /* where the last read began */
	int64_t next_back;       /* where the search for the newest resumes */
	unsigned int idle_reads; /* in a row, that found nothing */
};

/*
 * Read the next events into the request's page, as the client may see them.  A
 * missing stream has no events.  If the request waits afterwards, a new event
 * or a change of rights wakes it.
 *
 * Fails as read_consistently(), with the store's error, or with ERR_PAST_END.
 */
bool subscriber_read(struct request *, struct subscriber *);

/*
 * Print and send the page that was read, and read on until the subscriber has
 * caught up or others should have a turn.  Then the request waits, unless it
 * has failed or must end.  It has a slot: see streaming.h.
 */
void subscriber_send(struct request *, struct subscriber *);

/*
 * After ERR_DELETED: read the stream's tombstone into the request's page, as
 * its only entry.  ERR_NO_EVENT: it has none, as a metastream.
 */
enum err subscriber_read_tombstone(struct request *, const struct subscriber *);

/* The place of an event that was read. */
int64_t subscriber_place(const struct subscriber *, const struct entry *);

/*
 * How many events a step from one position in $all to another counts for, when
 * checkpoints are spaced.  Where positions are byte offsets, that is the number
 * of events that were seen on the way, or 1 if an index skipped them all.
 */
uint64_t subscriber_distance(
    const struct subscriber *, int64_t from, int64_t to, size_t seen);

/*
 * Whether the place lies beyond the last event.  False if that cannot be read.
 */
bool subscriber_is_past_end(struct request *, const struct subscriber *);

/*
 * Whether such a place is lost for certain.  In a cluster other nodes may have
 * the events, so a master must have confirmed the end since the request came.
 * This may wait for its answer.  After false, ask again later.
 */
bool subscriber_is_lost(struct request *, const struct subscriber *);

#endif
