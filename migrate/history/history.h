/*
 * history - what a server does to its past, after a move has copied it.
 *
 * It may lose it (continuity.h), scavenge it (revealed.h), or erase it
 * (erasures.h).  This is what those three share.
 */
#ifndef MIGRATE_HISTORY_HISTORY_H
#define MIGRATE_HISTORY_HISTORY_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "migrate/history/anchor.h"
#include "migrate/sources/lookup.h"
#include "store/settings/stream.h"

struct migration;
struct retention;

struct history {
	struct anchor anchor;
	int64_t check_due_ms; /* while nothing comes */

	/* Of a move that has read under another name; else the cursor is "". */
	struct {
		struct anchor anchor;
		char cursor[EVENT_PAGE_CURSOR];
		bool is_continued; /* this source has the same first event */
	} earlier;

	/*
	 * Up to this offset, the source's log was written before any of it was
	 * copied.  So what it records there has been done to the copy already.
	 */
	uint64_t settled;

	/* Erasures up to an offset are carried, but for events from one on. */
	uint64_t swept_for, swept_to;
	uint64_t erased, removed; /* events, by this run */
};

struct lookup history_lookup(const struct migration *);

/* Report that the two can never agree, and record it.  Returns ERR_INVALID. */
enum err history_refuse(struct migration *, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

/* As transaction_read(), and a failure is reported. */
struct txn;
enum err history_read_store(const struct migration *,
    enum err (*body)(struct txn *, void *), void *arg);

/* What hides events of a stream on the source, by now. */
struct source_limits {
	struct settings settings;   /* without the ACL; if in doubt, all */
	int64_t metadata, defaults; /* the numbers of the events that say so */
};

/* Fails as lookup.h says. */
enum err history_find_limits(
    const struct migration *, struct slice stream, struct source_limits *);

/* The retention that an event of $settings sets; NULL: none.  It is yours. */
struct retention *history_retention(const struct event *);

#endif
