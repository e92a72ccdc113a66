/*
 * readers - which projections read some events, as far as their sources show.
 *
 * How far a projection has come does not count.  In doubt it is a reader.
 */
#ifndef STORE_PROJECTIONS_READERS_H
#define STORE_PROJECTIONS_READERS_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/err.h"
#include "store/events/index_rule.h"

struct entry;
struct json_t; /* jansson's */
struct store;

struct projection_reader {
	char *name;
	char *state_prefix;    /* of the streams of its partitions */
	struct json_t *source; /* the definition's member "definition" */
	bool has_read;
};

struct projection_readers {
	struct projection_reader *all; /* in the order of names */
	size_t n;
	struct index_rule categories;
};

/*
 * List all projections.  Call projection_readers_fini() whatever the result.
 * Returns what transaction_read() does.
 */
enum err projection_readers_init(struct projection_readers *, struct store *);
void projection_readers_fini(struct projection_readers *);

/* Flag those that read this event or, through it, a link's target. */
void projection_readers_match(
    struct projection_readers *, const struct entry *);

#endif
