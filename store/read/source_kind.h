/*
 * source_kind - what the kinds of feeds differ in.
 *
 * Private to source.  To add one, write its functions in a file of its own, and
 * name it in the table of source.c.
 */
#ifndef STORE_READ_SOURCE_KIND_H
#define STORE_READ_SOURCE_KIND_H

#include "store/read/source.h"

struct source_kind {
	/* Is it of this kind?  found: what looking up its stream came to. */
	bool (*fits)(struct source *, enum err found);
	/* See source_open(). */
	enum err (*open)(struct txn *, struct source *, enum err found);
	/* See source_read(), but links need not be followed. */
	enum err (*read)(
	    struct txn *, struct source *, struct source_walk *, struct page *);
	/* The first place whose event has this position or a later one. */
	enum err (*find_place)(struct txn *, const struct source *,
	    uint64_t position, int64_t *place);
};

/* As time_runs_find(), but in the places that the source has. */
enum err source_time_ranges(struct txn *, const struct source *,
    const struct time_window *, struct time_ranges *);

/* As the kind's read, but only within the source's in_time. */
enum err source_read_in_time(
    struct txn *, struct source *, struct source_walk *, struct page *);

/* Begin within the places that there are; if there are none, first > last. */
static inline void
source_walk_begin(const struct source *s, struct source_walk *w)
{
	w->next = w->from;
	if (!w->is_back && w->next < s->stream.first)
		w->next = s->stream.first;
	if (w->is_back && w->next > s->stream.last)
		w->next = s->stream.last;
}

static inline bool
source_walk_is_within(const struct source *s, const struct source_walk *w)
{
	return w->next >= s->stream.first && w->next <= s->stream.last;
}

#endif
