/*
 * verify - whether what was to be copied from another server is here.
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
 * links are compared too.  Returns what transaction_read() does; failures are
 * reported.
 */
enum err verifier_compare(struct verifier *, struct event_page *);

/*
 * Compare one more page of what earlier runs have copied, until all is compared
 * and it is whole.  Likewise, and as migrate_source_next().
 */
enum err verifier_compare_past(struct verifier *);
bool verifier_is_done(const struct verifier *);

/*
 * Print which streams are not the same, and what to do; *differ gets how many
 * there are.  Returns what transaction_read() does.
 */
enum err verifier_print(struct verifier *, uint64_t *differ);

#endif
