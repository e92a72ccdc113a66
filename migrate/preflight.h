/*
 * preflight - a first pass over the source, before anything is written.
 *
 * An event cannot be inserted later, so what will not fit must be known first.
 * The pass also finds a folder's damage, and whether numbers can be preserved.
 */
#ifndef MIGRATE_PREFLIGHT_H
#define MIGRATE_PREFLIGHT_H

#include <stdbool.h>
#include <stdint.h>

#include "migrate/event_counts.h"
#include "migrate/kurrentdb/event_page.h"
#include "migrate/numbering/rule_history.h"
#include "migrate/unsupported.h"
#include "store/events/name.h"

struct selection;
struct ctl_progress;
struct migrate_source;

/* All zero at first.  It describes the events that are yet to be copied. */
struct preflight {
	struct job_progress *job; /* in: the migration's, or NULL */

	struct event_counts rejects;
	struct unsupported unsupported;
	struct rule_history rules;
	uint64_t unfit;     /* all rejects */
	uint64_t oversized; /* rejects that a higher limit would admit */
	uint64_t bytes, largest;
	uint64_t first_commit; /* 0: unknown */
	bool is_before_20;     /* the server that last wrote a folder */

	/* The first event of an application; stream is "" if there is none. */
	struct {
		char stream[STREAM_MAX_META_NAME + 1];
		int64_t number;
		struct guid id;
		uint64_t commit;
	} sample;
};
void preflight_fini(struct preflight *);

/* Count a page, after selection_filter(). */
void preflight_record(
    struct preflight *, const struct selection *, const struct event_page *);

/*
 * Count all pages up to where the source ended when it was opened, or until the
 * user interrupts.  Fails as migrate_source_next().
 */
enum err preflight_run(struct preflight *, const struct selection *,
    struct migrate_source *, struct ctl_progress *);

/* Print what to do about an event of this many bytes. */
void preflight_advise(uint64_t bytes);

#endif
