/*
 * dispatch - what becomes of each message that fetch.c comes to.
 */
#ifndef STORE_GROUPS_DELIVERY_DISPATCH_H
#define STORE_GROUPS_DELIVERY_DISPATCH_H

#include "store/groups/delivery/stream_set.h"
#include "store/groups/group.h"

/* One TASK_FETCH. */
struct dispatch {
	struct open_group *g;
	struct page *page;
	size_t wanted;
	bool is_pinned;
	bool has_tracked; /* dispatch_track_later() has seen all in flight */
	bool is_blocked;  /* all that follows is behind a held message */
	uint32_t assignee;
	int64_t first_own;   /* the lowest place that may be pinned to it */
	int64_t scan_at;     /* when the next message can be had, so far ... */
	int64_t next;        /* ... and the next that cannot be had already */
	unsigned int left;   /* messages, to others */
	unsigned int walks;  /* along the source */
	unsigned int denied; /* see MAX_DENIED */
	uint64_t begin;      /* the block to look for new streams from ... */
	uint64_t stopped; /* ... and to continue from; 0: there are no more */
	struct stream_set closed;   /* to the caller */
	struct stream_set held;     /* Pinned: with a consumer, or there is a
				       message that comes first */
	struct message_block block; /* the newest */
	bool is_changed;
	/*
	 * Pinned: of the consumer's retries in flight below the place tracked,
	 * the latest due in each bucket of order keys.
	 */
	int64_t retry_due[PIN_BUCKETS], tracked;
};

/* Whether messages with this order key are held back. */
bool dispatch_is_held(const struct dispatch *, uint64_t source);

/* It comes again then, at the latest. */
void dispatch_expect_at(struct dispatch *, int64_t ms);

/* There may be more, of which this request has not found any. */
void dispatch_expect_soon(struct dispatch *);

/* Put a waiting message in flight.  The caller writes its block. */
void dispatch_deliver(struct dispatch *, struct message *, struct entry *);

/* It is not for this consumer, or not yet. */
void dispatch_leave(struct dispatch *, const struct message *);

/*
 * A message is in flight, and an earlier one of its order key may be due for
 * redelivery.  Hold that back, unless it would go to the same connection.
 */
void dispatch_track_later(struct dispatch *, const struct message *);

/* The consumer may not read it, so it goes to the first that may. */
void dispatch_leave_unreadable(struct dispatch *, struct message *);

/* The slot that a message is pinned to.  0: this consumer's, or none. */
uint32_t dispatch_other_owner(struct dispatch *, const struct message *);

/* Whether it is this consumer's turn.  If not, it is reserved for another. */
bool dispatch_claim(struct dispatch *, struct message *);

/*
 * As group_feed_check_right().  Also ERR_DENIED: it is a bare link or a
 * tombstone, and the consumer wants none.
 */
enum err dispatch_check_right(struct dispatch *, struct entry *);

#endif
