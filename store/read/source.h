/*
 * source - a feed of any kind, open for a reader: a stream, an index, or $all.
 *
 * Whoever reads events reads them here, and need not know which kind it is.
 * Events stand at places, which go up: numbers in a stream or an index,
 * positions in $all.  A place may be empty, or hidden from this reader.
 */
#ifndef STORE_READ_SOURCE_H
#define STORE_READ_SOURCE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"
#include "store/events/index_name.h"
#include "store/index/time_runs.h"
#include "store/read/stream.h"
#include "store/read/view.h"

struct entry;
struct filter;
struct identity;
struct page;
struct source_kind;
struct txn;

/*
 * What one walk may pass over: so many events, of which each counts once more
 * for each SOURCE_LARGE bytes that it has.
 */
#define SOURCE_MAX_HIDDEN 5000
#define SOURCE_LARGE      4096

struct source {
	/* What is asked; the rest is found. */
	struct slice name; /* entries get it: it stays as long as they do */
	const struct identity *who;
	const struct filter *filter; /* NULL: accepts all */
	bool follows_links;          /* shows what they lead to */
	bool follows_any_link; /* also those that only KurrentDB resolves: see
				  link_parse_leniently() */
	/*
	 * The reader was subscribed when the events that it asks for were
	 * written, so it gets them even if they have been hidden since.
	 */
	bool is_live;
	bool is_ordinary; /* of $all: no links, nor what the server has for
			     itself; a filter that names such has them */
	bool is_shared; /* by a group: who does not decide if an index exists */
	bool has_range; /* of $all: only these positions are shown */
	struct stream_range range;

	const struct source_kind *kind;
	bool is_all;        /* places are positions */
	bool by_user_index; /* $all, up to where that index has come */
	bool is_own; /* its events are its own, not those of other streams */
	/* Its places; is_public: so far, everybody would see the same. */
	struct stream stream;
	struct time_ranges in_time; /* places in the filter's time window */
	struct index_name index;
	/*
	 * An index shows notices (store/index/entry.h), and the links to events
	 * that are hidden or gone: if it follows any link, or the filter says
	 * so.
	 */
	bool keeps_links;
	enum view_scope scope; /* of $all through a filter */
	bool is_deleted;       /* a live reader's stream has a tombstone */
	int64_t beyond;        /* behind all that a reader may have seen */
	/* Of $all: KurrentDB gave the positions below it; 0: none. */
	uint64_t offsets_end;
	uint64_t end;    /* the position that ends what is shown */
	bool was_denied; /* a link led to what the reader may not read */
};

/*
 * Look it up.  ERR_NO_STREAM, ERR_DELETED: there are no places, but what the
 * look-up found can be asked for.  ERR_DENIED: the reader may not read it, or
 * use its filter.  ERR_BEHIND: it is an index that is not complete.
 * ERR_NO_INDEX, ERR_INDEX_VALUE: see store/index/user/lookup.h.
 */
enum err source_open(struct txn *, struct source *);

/* The stream whose writes may change what a feed of this name shows. */
struct slice source_wakes(struct slice name);

int64_t source_place(const struct source *, const struct entry *);

struct source_walk {
	int64_t from;      /* the first place; it moves past numbers that no
			      event ever had, if nothing else is found */
	size_t n;          /* events at most; of a stream without a filter:
			      numbers, shown or not */
	bool is_back;      /* down from there, not up */
	size_t max_hidden; /* it ends when more than that is passed over */
	int64_t next;      /* out: where to continue */
	size_t passed;     /* out: events that a filter on $all passed over */
	bool is_full;      /* out: n were there */
	bool is_whole;     /* out: none was passed over */
};

/*
 * Add events to the page, in ascending order whichever way the walk goes.
 * ERR_TOO_LARGE: they do not fit.  ERR_TOO_COMPLEX: a pattern of the filter
 * takes too long.
 */
enum err source_read(
    struct txn *, struct source *, struct source_walk *, struct page *);

/* Add the one at a place.  ERR_NO_EVENT: there is none, or it is hidden. */
enum err source_event(
    struct txn *, struct source *, int64_t place, struct page *);

/* Add the newest one that is shown to an empty page.  ERR_NO_EVENT. */
enum err source_newest(struct txn *, struct source *, struct page *);

/* Resolve the page's links.  The source needs only its who and filter. */
enum err source_follow(struct txn *, struct source *, struct page *);

/* Show entries of an index as the links that they are, from index first on. */
void source_unfollow(struct page *, size_t first);

/*
 * The first place from one on that shows an event; behind the last if none
 * does.  Where times are badly out of order (time_runs.h) it may be an earlier
 * place, but never a later one.
 */
enum err source_begin(
    struct txn *, const struct source *, int64_t from, int64_t *place);

/*
 * Of the metadata of an index: the document that it has before anybody writes
 * another is added to the page as event 0.  ERR_NO_EVENT: the name is that of
 * something else, or there is another.
 */
enum err source_metadata(struct txn *, struct source *, struct page *);

/*
 * The place of the first event of a time, in ticks, or a later one; behind the
 * last if there is none.  Where times are badly out of order (time_runs.h) it
 * may be an earlier place, but never a later one.
 */
enum err source_find_time(
    struct txn *, struct source *, int64_t ticks, int64_t *place);

/* Up to which position the indexes reach, and to which they should. */
struct indexed_position {
	uint64_t position, end;
};
enum err source_indexed(struct txn *, void *indexed); /* a transaction_f */

/* The same, including rules that have been set: see store/index/settings.h. */
enum err source_progress(struct txn *, void *indexed);
enum err source_progress_without_tags(struct txn *, void *indexed);

#endif
