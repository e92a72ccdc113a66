/*
 * copy - the projections of the source, once its events are here.
 *
 * Their checkpoints and results are copied like other events, and
 * rill-projector resumes from those: see store/projections/migrated.h.
 */
#ifndef MIGRATE_PROJECTIONS_COPY_H
#define MIGRATE_PROJECTIONS_COPY_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"

/* The line that lists them begins so; rill looks for it. */
#define MIGRATE_PROJECTIONS_ENABLED "projections that resume where they were"

struct migrate_context;
struct event;

/* Whether this internal event of the source is copied. */
bool migrate_projections_wants(struct slice stream, const struct event *);

/*
 * Translate checkpoints if the move renumbers, enable the projections that ran
 * in a folder, and print what there is to do.  It can be repeated.  Returns
 * what projection_change() does; failures are reported.
 */
enum err migrate_projections_end(const struct migrate_context *);

/* The same, but it prints only failures. */
enum err migrate_projections_prepare(const struct migrate_context *);

/*
 * Print the projections that do not resume with the source's state and place,
 * and add their number to *differ.  Returns what transaction_read() does,
 * likewise.
 */
enum err migrate_projections_compare(
    const struct migrate_context *, uint64_t *differ);

#endif
