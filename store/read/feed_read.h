/*
 * feed_read - events that somebody asks for, of a feed of any kind.
 *
 * A protocol's handler fills it in, runs it in a transaction, and prints the
 * result.
 */
#ifndef STORE_READ_FEED_READ_H
#define STORE_READ_FEED_READ_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "store/read/source.h"

struct feed_read {
	struct source source; /* its name, the reader, and how it is shown */
	int64_t from;         /* the first place, see source.h ... */
	bool at_end;          /* ... or the last that there is; going up: what
				 comes behind it */
	/* from is one too high if KurrentDB gave the positions of $all. */
	bool is_from_atom;
	bool is_back;
	size_t n;
	/*
	 * For a reader that resumes from walk.next: going up, that moves past
	 * what is hidden, however much there is, and going back it begins no
	 * higher than the last place.  Else, and going back, begin is found,
	 * the first place that shows an event.
	 */
	bool resumes;
	struct page *page; /* gets them, in ascending order */

	/* What came, beside the source. */
	struct source_walk walk;
	int64_t begin;
	/*
	 * It starts beyond the end of a stream or an index, which may not
	 * exist, in a store that has lost events.  A replica may also just be
	 * behind.
	 */
	bool may_be_lost;
};

/*
 * A transaction_f, with a struct feed_read.  ERR_NO_STREAM, ERR_DELETED,
 * ERR_DENIED, ERR_BEHIND, ERR_TOO_LARGE, ERR_TOO_COMPLEX: see source.h.
 */
enum err feed_read_run(struct txn *, void *arg);

#endif
