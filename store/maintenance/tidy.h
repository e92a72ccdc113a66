/*
 * tidy - filling the pages that appends leave half empty.
 *
 * The library splits a full page in its middle.  Events are ordered by stream,
 * and a stream that grows among others leaves behind it halves of pages that
 * nothing comes to any more.  So when a stream has grown by some number of
 * events, those before its end are moved together, once: what that writes to
 * the log is bounded by what appends wrote.  What was appended is known from
 * the table of positions.  A stream of a few events is left as it is.
 *
 * The library moves records in many small transactions of its own, beside
 * readers and writers; while clients read or append, most of the time is
 * theirs.  Pages that become empty are used for what is written next; when much
 * of the table is empty and nobody appends, tidy_shrink() makes its file
 * smaller.
 */
#ifndef STORE_MAINTENANCE_TIDY_H
#define STORE_MAINTENANCE_TIDY_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct env;
struct tally;

/* Called now and then.  False: stop. */
typedef bool tidy_go_on_f(void *arg);

struct tidy {
	tidy_go_on_f *go_on;
	void *arg;
	struct tally *tally; /* of requests; NULL: only appends are noticed */
	uint64_t position;   /* events before it are done */
	uint64_t pages;      /* became empty since the last tidy_shrink() */
	uint64_t rests;      /* how often it has made way for clients */

	/* For tidy.c alone. */
	uint64_t activity; /* when it was last looked at */
	int64_t worked_us;
};

/*
 * Look at the next thousand events; *is_tidy tells whether these were all. What
 * was done is in *t, and stays also if an error is returned.
 *
 * ERR_UNAVAILABLE: go_on said stop.  ERR_RECOVERY, ERR_DISK_FULL, ERR_BUSY,
 * ERR_CORRUPT, ERR_NO_MEMORY, ERR_IO.
 */
enum err tidy_run(struct env *, struct tidy *, bool *is_tidy);

/* Whether tidy_shrink() is worth it: an eighth of the pages became empty. */
bool tidy_may_shrink(struct env *, const struct tidy *);

/* Make the table's file smaller.  Appends may have to wait: see compact.h. */
enum err tidy_shrink(struct env *, struct tidy *);

#endif
