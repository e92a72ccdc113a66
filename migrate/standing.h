/*
 * standing - how a migration stands, for a caller that runs it in its process.
 *
 * options.on_page is called in the thread of migration_run():
 *
 *  - with each page once it has been written, also an empty one.  Events that
 *    were left out have no stream, see event_page_omit().  A run that does not
 *    follow may still hold a page's events in a batch.
 *  - with NULL about 20 times a second while the run waits, checks or retries,
 *    from the handshake to the end.  That includes the requests which the hook
 *    makes itself for a page.  With NULL it must be quick, and ask no server.
 *
 * An error from it ends the run at once, and cuts off the requests of all
 * threads.  The run then counts as interrupted, hook_outcome has the error, and
 * the hook is not called again.
 */
#ifndef MIGRATE_STANDING_H
#define MIGRATE_STANDING_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/terminal/progress.h"

struct event_page;
struct migration;

struct migrate_standing {
	bool has_begun; /* a page was copied; until then the lag is unknown */
	bool is_caught_up; /* the last page reached the source's end */

	/* The checkpoint and the source's end: bytes, or events of a Rill. */
	uint64_t offset, end;
	uint64_t lag_events; /* between them; estimated from bytes */
	int64_t lag_ms;      /* the age of the newest copied event, or 0 */
	int64_t newest;      /* its time, in ticks; 0: this run has seen none */

	/* Why the source is asked again; "" while it answers. */
	char trouble[CTL_PROGRESS_SENTENCE_SIZE];

	enum err hook_outcome;
	uint64_t first_offset; /* of this run */
};

/* Begin and end the calls with NULL.  Without a hook they do nothing. */
void standing_watch(struct migration *);
void standing_unwatch(struct migration *);

/* Call the hook for a page.  ERR_UNAVAILABLE: it has ended the run. */
enum err standing_report(struct migration *, const struct event_page *);

#endif
