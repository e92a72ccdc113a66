/*
 * context - what each step of a migration knows about its source and target.
 */
#ifndef MIGRATE_CONTEXT_H
#define MIGRATE_CONTEXT_H

#include <stdbool.h>

#include "migrate/sources/source.h"

struct ahead_pass;
struct store;

struct migrate_context {
	struct ctl_http *http; /* NULL: the source is a data folder */
	const char *folder;    /* NULL: it is a server */
	struct store *store;   /* NULL: a dry run */
	bool is_preserving;    /* positions and index numbers stay the same */
	bool is_rill;          /* the source is another Rill */

	struct ahead_pass *pass; /* NULL: the folder is not copied ahead */
	struct folder_reading reading;
};

/* Read the source from a cursor on; see source.h. */
static inline struct migrate_source *
migrate_context_open(const struct migrate_context *c, const char *cursor,
    bool waits, bool verifies)
{
	return c->folder != NULL ? migrate_source_open_folder(
				       c->folder, cursor, verifies, &c->reading)
				 : migrate_source_open(c->http, cursor, waits);
}

#endif
