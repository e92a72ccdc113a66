/*
 * context - what each step of a migration knows about its source and target.
 */
#ifndef MIGRATE_CONTEXT_H
#define MIGRATE_CONTEXT_H

#include <stdbool.h>

#include "migrate/sources/source.h"

struct store;

struct ctl_context {
	struct ctl_http *http; /* NULL: the source is a data folder */
	const char *folder;    /* NULL: it is a server */
	struct store *store;   /* NULL: a dry run */
	bool is_preserving;    /* positions and index numbers stay the same */
	bool is_rill;          /* the source is another Rill */
};

/* Read the source from a place on; see source.h. */
static inline struct ctl_source *
ctl_context_open(const struct ctl_context *c, const char *place, bool waits,
    bool checks_sums)
{
	return c->folder != NULL
		   ? ctl_source_open_folder(c->folder, place, checks_sums)
		   : ctl_source_open(c->http, place, waits);
}

#endif
