/*
 * context - what each step of a migration knows about its source and target.
 */
#ifndef STORE_CTL_MIGRATE_CONTEXT_H
#define STORE_CTL_MIGRATE_CONTEXT_H

#include <stdbool.h>

struct ctl_http;
struct store;

struct ctl_context {
	struct ctl_http *http; /* NULL: the source is a data folder */
	const char *folder;    /* NULL: it is a server */
	struct store *store;   /* NULL: a dry run */
	bool is_preserving;    /* positions and index numbers stay the same */
	bool is_rill;          /* the source is another Rill */
};

#endif
