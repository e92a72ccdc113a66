/*
 * copy - the source's consumer groups resume here where they were.
 *
 * Their configuration, checkpoints and parked messages are copied as events.
 * Each group is then written in one transaction, after its parked messages.  A
 * later run replaces a group that nobody has used here, and leaves the others
 * alone.  Failures are reported.
 */
#ifndef MIGRATE_GROUPS_COPY_H
#define MIGRATE_GROUPS_COPY_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"

struct migrate_context;
struct event_page;

/* Whether it is one of those streams, or the metadata of one. */
bool migrate_groups_wants(struct slice stream);

/*
 * Prepare a filled page for writing.  Events of groups that are in use here are
 * omitted, and counted in *skipped: a $tb could hide what was parked here.
 */
enum err migrate_groups_filter(
    const struct migrate_context *, struct event_page *, uint64_t *skipped);

/*
 * Write the groups, and print where each resumes.  *left goes up for each that
 * could not be written.
 */
enum err migrate_groups_copy(const struct migrate_context *, uint64_t *left);

/*
 * Remove the groups that earlier runs wrote and nobody has used, so that those
 * which the source has deleted since do not stay.  It does nothing in a store
 * that may have groups from elsewhere.
 */
enum err migrate_groups_remove(const struct migrate_context *);

/* What migrate_groups_copy() would do, from the source's list alone. */
struct groups_preview {
	bool names_all;          /* in: else only the refused are printed */
	uint64_t groups, parked; /* that would come */
	uint64_t refused;
	uint64_t in_use; /* of those, how many were used or created here */
};
enum err migrate_groups_preview(
    const struct migrate_context *, struct groups_preview *);

/*
 * Print the groups whose place, settings or parked messages differ, and add
 * them to *differ.  A missing group counts only if all are expected.
 */
enum err migrate_groups_compare(
    const struct migrate_context *, bool expects_all, uint64_t *differ);

/* Only print how many there are, if any, and the source lists them. */
void migrate_groups_count(const struct migrate_context *);

#endif
