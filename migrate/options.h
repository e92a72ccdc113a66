/*
 * options - what a migration is asked to do.  rillctl(1) describes each member
 * under the option of the same name.
 */
#ifndef MIGRATE_OPTIONS_H
#define MIGRATE_OPTIONS_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/err.h"

struct conf;
struct event_page;
struct migration;

/* All pointers are borrowed. */
struct migrate_options {
	const struct conf *conf; /* of the node that gets the events */

	/* Only rillctl switch sets these. */
	bool events_only; /* it leaves groups, projections and connectors */
	bool quiet;       /* it prints warnings and errors, but no summary */
	/* A run has just ended: leave out passes over all streams or indexes.
	 */
	bool is_repeat;
	/* NULL, or see migrate/standing.h.  The page may be NULL. */
	enum err (*on_page)(
	    void *arg, const struct migration *, const struct event_page *);
	void *arg;

	const char *const *streams;
	size_t nstreams;            /* 0: all streams */
	const char *since, *reader; /* NULL: not given */
	bool ahead, closed, dry_run, follow, json, skip_oversized, verify;
	bool with_groups;
};

#endif
