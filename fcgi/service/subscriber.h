/*
 * subscriber - the events of a feed that come behind a number.
 *
 * For readers that remember how far they are: in a stream the number is that of
 * the event, in $all it is the position.
 */
#ifndef FCGI_SERVICE_SUBSCRIBER_H
#define FCGI_SERVICE_SUBSCRIBER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "store/base/slice.h"

struct entry;
struct filter;
struct options;
struct request;

#define FOLLOWING_ALL (-1) /* from the first event on */
#define FOLLOWING_END (-2) /* only what is yet to come */

struct following {
	struct slice stream; /* a name, or $all */
	const struct options *options;
	const struct filter *filter;
	size_t most;       /* events at a time */
	size_t most_bytes; /* of them, unless one alone has more */
	int64_t after;     /* the reader's place; it moves past what was read */
	bool by_position;  /* the reader's places are positions */
	bool is_all;       /* no more events are there now */
	bool is_missing;   /* the stream is not there, or soft-deleted */
	bool starts_over;  /* the place was lost: it begins with the first */
	bool may_be_lost;  /* which is not known yet: see below */
	int64_t beyond;    /* the place behind all that are there */
};

/* How long a place beyond the last event waits for it at least. */
#define FOLLOWING_PATIENCE_S 3

/*
 * For a long poll that begins at a place: whether that is not to be served,
 * since it may be lost.  The reply then is a 307 to the feed's first page, or
 * the request waits, see poll.h, since the events before it may still come.
 */
bool following_refuses_place(struct request *, const struct following *);

/*
 * Read the next events to the request's page, as who asks may see them.  What
 * is written from now on, and who may read, wakes a request that waits
 * afterwards. A stream that is not there is one without events.  False: the
 * reply says why not.
 */
bool following_read(struct request *, struct following *);

/*
 * One step of looking for the newest events, which may lie far apart.  It reads
 * a page down from *next, FOLLOWING_END at first, and moves the reader's place
 * to before the events in it.  *wanted is how many are still to be found, and 0
 * when there are no more.  The request's page is left empty.  False: the reply
 * says what is wrong.
 */
bool following_step_back(
    struct request *, struct following *, int64_t *wanted, int64_t *next);

/*
 * Read how long a reader would wait, which stays as it is if it does not say.
 * False: the reply says what is wrong.
 */
bool following_read_timeout(struct request *, int64_t *ms, int64_t most);

/* The number of an event that was read, by which a reader goes on behind it. */
int64_t following_number(const struct following *, const struct entry *);

#endif
