/*
 * feed - the stream, index or $all that a group has its messages from.
 *
 * It has places, which are numbers, or positions in $all; some of them may be
 * empty.  Without a filter, $all has the events of ordinary streams, each once;
 * by KurrentDB's rules it has links and system events too.  A stream's
 * tombstone has the place after its last event, not its own number.
 */
#ifndef STORE_GROUPS_FEED_H
#define STORE_GROUPS_FEED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/guid.h"
#include "store/events/index_rule.h"
#include "store/read/source.h"

/*
 * A group may not record that it has passed so many places at the end, which
 * its filter leaves out.  They are soon passed over again.
 */
#define GROUP_FEED_MAX_UNSAVED 256

struct entry;
struct filter;
struct identity;
struct page;
struct txn;

struct group_feed {
	struct txn *tx;
	struct slice name;           /* as that of struct source */
	const struct identity *who;  /* gets only what it may read */
	const struct filter *filter; /* NULL: accepts all */
	bool resolves_links;
	bool as_kurrentdb;
	bool keeps_links;    /* it has bare links, or a tombstone, too */
	bool by_correlation; /* see group_feed_order_key() */
	struct index_rule correlation;
	struct source source; /* open, as the server sees it */
	int64_t last;         /* the last place; -1: there is none */
	bool has_tombstone;   /* at the last place, and nothing else */
	bool may_repeat_ids;  /* a stream that may have an event id twice */
	/*
	 * The last stream that was asked about, and whether its events may be
	 * read.  It is a copy: the page that had the name may be another by
	 * now.
	 */
	char checked[STREAM_MAX_META_NAME];
	size_t checked_len; /* 0: none */
	enum err access;
};

/*
 * Look it up; name, who and resolves_links are set.  A stream that is not there
 * has no places.  ERR_DENIED: who may not read it, unless with_right grants the
 * right.  ERR_BEHIND: an index is not complete.
 */
enum err group_feed_open(struct group_feed *, struct txn *, bool with_right);

/* ERR_GROUP_SETTINGS: a restore has lost the position before this place. */
enum err group_feed_check_start(const struct group_feed *, int64_t place);

/* Whether its entries are links to events of other streams. */
bool group_feed_is_index(const struct group_feed *);

/*
 * Add at most n entries to the page, ascending, from a place on; next gets the
 * place to continue from.  They are read as the server sees them.
 * ERR_TOO_LARGE.
 */
struct group_feed_walk {
	int64_t from, next;
	size_t n;
	size_t max_hidden; /* events to pass over; 0: SOURCE_MAX_HIDDEN */
};
enum err group_feed_read(
    struct group_feed *, struct group_feed_walk *, struct page *);

/* Move a place past a run of index numbers without entries. */
enum err group_feed_skip_gaps(const struct group_feed *, int64_t *place);

/* The one at a place.  ERR_NO_EVENT: it is not there any more. */
enum err group_feed_read_one(struct group_feed *, int64_t place, struct page *);

/* Whether entries may show events of streams other than the source itself. */
bool group_feed_may_link(const struct group_feed *);

/*
 * Whether it is an entry that an index has only for KurrentDB's readers: that
 * of a deletion, of metadata, or of an event that is hidden or gone.
 */
bool group_feed_is_bare_link(const struct group_feed *, const struct entry *);

/*
 * ERR_DENIED: the caller may not read what this entry shows.  A bare link whose
 * target alone is closed becomes unresolved, as in a read.
 */
enum err group_feed_check_right(struct group_feed *, struct entry *);

/* Whether that depends on the stream of group_feed_number() alone. */
bool group_feed_needs_one_right(
    const struct group_feed *, const struct entry *);

/*
 * Resolve the page's links that only KurrentDB resolves, such as those into
 * indexes, with the rights of the caller.  They stay unresolved while such an
 * index is being built, or if the page is full.
 */
enum err group_feed_resolve_rest(const struct group_feed *, struct page *);

/* The place of what comes next, also if nothing is there now. */
int64_t group_feed_end(const struct group_feed *);

int64_t group_feed_place(const struct group_feed *, const struct entry *);

/* The id that its message is known by, beside entry->answer. */
struct guid group_feed_id(const struct group_feed *, const struct entry *);

/*
 * A number that stands for the stream that the entry's event is of, and for
 * hardly any other; STREAM_SET_OLD or higher.
 */
uint64_t group_feed_number(const struct entry *);
uint64_t group_feed_hash(struct slice name); /* the same for any name */

/*
 * Such a number for what a pinned group keeps in order: the event's correlation
 * id, or else its stream.  By KurrentDB's rules that of an unresolved link is
 * the stream that it points to.  A deletion has that of the deleted stream.
 */
uint64_t group_feed_order_key(const struct group_feed *, const struct entry *);

/*
 * Whether a message has an id of its own, beside its event's, and which: events
 * of several streams may have the same, and so may those of one.
 */
bool group_feed_has_ack_ids(const struct group_feed *);
struct guid group_feed_ack_id(const struct group_feed *, int64_t place);

#endif
