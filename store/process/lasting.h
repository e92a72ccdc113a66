/*
 * lasting - whether what was read of a stream is what would be read now.
 *
 * For those who remember what they read: as long as nothing is written to the
 * stream or its metadata, which wakeup knows of all processes, they need not
 * read it again.  Nobody finds less than another has seen.  Replicas do not
 * know what is written, so there nothing lasts; nor does anywhere what time
 * alone may change, which is what $maxAge hides.
 */
#ifndef STORE_PROCESS_LASTING_H
#define STORE_PROCESS_LASTING_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/slice.h"
#include "store/process/wakeup.h"

struct store;

/* What is known of one stream; all zero: nothing. */
struct lasting {
	bool is_known;
	bool is_timeless;
	struct wakeup_stamp stamp;
};

/* Before the stream is read; it lasts from lasting_end() on. */
struct lasting lasting_begin(struct store *, struct slice stream);

/* With the $maxAge that the stream was found to have; 0: none. */
void lasting_end(struct lasting *, int64_t max_age);

/* Whether what was read in between still holds. */
bool lasting_holds(struct store *, const struct lasting *);

#endif
