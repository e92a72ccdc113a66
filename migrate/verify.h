/*
 * verify - whether readers get here what they get from the source of a copy.
 *
 * This is migrate/comparison/comparer.h for one run of a migration, which keeps
 * no progress.  Each page is compared when it has been written, so little is
 * left to be read when the writers are switched.  What earlier runs have copied
 * is read again meanwhile.  A folder is read again at the end.
 *
 * Calls fail as migrate_source_next() and transaction_read(), and report that.
 */
#ifndef MIGRATE_VERIFY_H
#define MIGRATE_VERIFY_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct selection;
struct migrate_context;
struct verifier;
struct event_page;

/*
 * until is where this run began in the source, "": at
 * the beginning.  All of it stays the caller's.
 */
struct verifier *verifier_new(const struct migrate_context *,
    const struct selection *, const char *until);
void verifier_free(struct verifier **);

/*
 * Compare a page that has its data with what is here; events of streams without
 * a name are skipped.  If the move preserves them, positions and the numbers of
 * links are compared too.
 */
enum err verifier_compare(struct verifier *, struct event_page *);

/*
 * Compare more of what has been copied before, for a moment.  is_done: there is
 * no such work for now, or only that which may take its time.
 */
enum err verifier_compare_past(struct verifier *);
bool verifier_is_done(const struct verifier *);

/*
 * Compare whatever is left, and print which streams are not the same, and what
 * to do; *differ gets how many there are.  ERR_UNAVAILABLE, too, if the user
 * interrupts meanwhile.
 */
enum err verifier_print(struct verifier *, uint64_t *differ);

#endif
