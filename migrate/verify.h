/*
 * verify - whether what was to come over from another server is here.
 *
 * Each page is compared when it has been written, event by event, so nothing is
 * left to be read when the writers are switched.  What earlier runs have copied
 * is read again meanwhile, a page at a time.
 */
#ifndef MIGRATE_VERIFY_H
#define MIGRATE_VERIFY_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct ctl_choice;
struct ctl_context;
struct ctl_moved;
struct ctl_part;

/*
 * until is where this run began in the source, "": at
 * the beginning.  All of it stays the caller's.
 */
struct ctl_moved *ctl_moved_new(
    const struct ctl_context *, const struct ctl_choice *, const char *until);
void ctl_moved_free(struct ctl_moved **);

/*
 * Compare a page that has its data with what is here; events of streams without
 * a name are passed over.  If the move preserves them, positions and the
 * numbers of links are compared too.  Returns what run_read() does; the user
 * has been told why.
 */
enum err ctl_moved_compare(struct ctl_moved *, struct ctl_part *);

/*
 * Compare one more page of what earlier runs have copied, until all is compared
 * and it is whole.  Likewise, and as ctl_source_next().
 */
enum err ctl_moved_look_back(struct ctl_moved *);
bool ctl_moved_is_whole(const struct ctl_moved *);

/*
 * Print which streams are not the same, and what to do; *differ gets how many
 * there are.  Returns what run_read() does.
 */
enum err ctl_moved_print(struct ctl_moved *, uint64_t *differ);

#endif
