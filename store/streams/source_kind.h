/*
 * source_kind - what the kinds of feeds differ in.
 *
 * Private to source.  To add one, write its functions in a file of its own, and
 * name it in the table of source.c.
 */
#ifndef STORE_STREAMS_SOURCE_KIND_H
#define STORE_STREAMS_SOURCE_KIND_H

#include "store/streams/source.h"

struct source_kind {
	/* Is it of this kind?  found: what looking up its stream came to. */
	bool (*fits)(struct source *, enum err found);
	/* See source_open(). */
	enum err (*open)(struct txn *, struct source *, enum err found);
	/* See source_read(), but links need not be followed. */
	enum err (*read)(
	    struct txn *, struct source *, struct source_walk *, struct page *);
	/* The first place of a time or a later one, as source_since(). */
	enum err (*find_time)(
	    struct txn *, const struct source *, int64_t ticks, int64_t *place);
};

/* Follow the page's links, for a kind that has to know what they lead to. */
enum err source_follow(struct txn *, struct source *, struct page *);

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
