/*
 * mirror_page - some of Rill's events, with all that sending them needs, so
 * that no transaction waits for the peer.
 */
#ifndef MIGRATE_WAY_BACK_MIRROR_PAGE_H
#define MIGRATE_WAY_BACK_MIRROR_PAGE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "migrate/way_back/mirror_fate.h"
#include "store/events/name.h"
#include "store/events/page.h"

#define MIRROR_PAGE_EVENTS 1024

/* An event, and the stream that it is in or describes. */
struct mirror_item {
	struct slice stream;
	struct event event;
	struct mirror_verdict verdict;
	int64_t first;         /* the lowest number that was not scavenged */
	int64_t live;          /* those below have outlived $maxAge; 0: none */
	bool begins_expired;   /* it is the stream's first such in the page */
	bool is_deleted;       /* for good */
	bool lacks_previous;   /* number: it was scavenged, or is in a gap */
	bool is_emptied;       /* there is no event, only its future number */
	struct slice late_acl; /* one that would arrive only after the event */
};

struct mirror_page {
	const struct mirror_rules *rules;
	size_t want;        /* items, from 1 to MIRROR_PAGE_EVENTS */
	struct page *texts; /* what they point to */

	/* Out. */
	struct mirror_item items[MIRROR_PAGE_EVENTS];
	size_t n;
	bool is_last;

	/* Where to read, and where the next page begins. */
	uint64_t from, next;
	struct slice stream; /* with "from" as a number */
	struct buf after, last_name;
};

struct mirror_page *mirror_page_new(const struct mirror_rules *);
void mirror_page_free(struct mirror_page **);

/* Each is a transaction_f, and reads only what is acknowledged. */

/* From a position of $all on. */
enum err mirror_page_read_all(struct txn *, void *page);

/* The stream's event with a number, if it is in the backlog. */
enum err mirror_page_read_stream(struct txn *, void *page);

/* The streams after a name whose events were all scavenged. */
enum err mirror_page_read_emptied(struct txn *, void *page);

#endif
