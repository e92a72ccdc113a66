/*
 * page - events that were read together, with the memory they stand in.
 *
 * What a page's slices point to stays until page_reset() or page_free(), also
 * after the transaction that read it.
 */
#ifndef STORE_EVENTS_PAGE_H
#define STORE_EVENTS_PAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "store/events/event_record.h"

#define PAGE_MAX_EVENTS 4096
#define PAGE_MAX_BYTES  (128u << 20) /* of records in one page */

enum link_state {
	LINK_NONE,     /* an ordinary event */
	LINK_RESOLVED, /* a link event whose target was read */
	LINK_BROKEN    /* one whose target is not there, or not to be seen */
};

struct entry {
	struct slice stream; /* the name of the event's stream */
	struct event event;
	enum link_state link;
	struct slice target_stream; /* unless LINK_NONE: what the link names */
	int64_t target_number;
	struct event target; /* if LINK_RESOLVED */
	/*
	 * If a stored link event led to the target: that one, and its stream.
	 * An index has entries that are links without it; then the name is
	 * empty.
	 */
	struct slice via_stream;
	struct event via;
	struct slice tags;  /* of the event it shows (tag.h); p NULL: unasked */
	struct guid answer; /* a message: the id that answers for it */
	uint32_t retries;   /* of it: how often it was given back before */
	uint64_t order_key; /* of it, if others in the page may share it */
};

/* The event that an entry shows: the target of a resolved link. */
const struct event *entry_subject(const struct entry *);
struct slice entry_subject_stream(const struct entry *);

struct page;

struct page *page_new(void);
void page_free(struct page **);

/* Forget everything in it. */
void page_reset(struct page *);

size_t page_count(const struct page *);

/* Of its memory, how much is taken. */
size_t page_bytes(const struct page *);
struct entry *page_entry(struct page *, size_t i);

/* Whether what one of its links names was not there, or not to be seen. */
bool page_has_broken_link(const struct page *);

/* For those who fill it. */

/*
 * How many bytes it may have, from now on; at first, and at most,
 * PAGE_MAX_BYTES.
 */
void page_limit(struct page *, size_t bytes);

/*
 * Have a function decide how large it may grow, in place of its limit; NULL
 * ends that.  If the function refuses, memory counts as having run out.
 */
typedef bool page_meter_f(void *arg, size_t bytes);
void page_meter(struct page *, page_meter_f *, void *arg);

/*
 * n bytes of the page's memory.  ERR_TOO_LARGE: beyond its limit.
 * ERR_NO_MEMORY.
 */
enum err page_alloc(struct page *, size_t n, void **);

/*
 * Keep such an error for the caller of a decoder that cannot return it.  It
 * outlasts page_reset(), until it is taken; ERR_OK: there is none.
 */
void page_note_failure(struct page *, enum err);
enum err page_take_failure(struct page *);

/* Give back the last bytes of the latest page_alloc(). */
void page_trim(struct page *, size_t unused);

/* Give back all memory that was taken since page_bytes() returned this. */
void page_rewind(struct page *, size_t bytes);

/* A copy in the page's memory.  Fails as page_alloc(). */
enum err page_copy(struct page *, struct slice, struct slice *copy);

/*
 * A new, empty entry at the end.  ERR_TOO_LARGE: PAGE_MAX_EVENTS are in.
 * ERR_NO_MEMORY.
 */
enum err page_add(struct page *, struct entry **);

/* Reverse the order of all entries, or of those from index first on. */
void page_reverse(struct page *);
void page_reverse_from(struct page *, size_t first);

/* Drop the last n entries. */
void page_drop_last(struct page *, size_t n);

#endif
