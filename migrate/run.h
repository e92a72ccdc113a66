/*
 * run - a whole migration: the preflight, the events, what there is beside
 * them, and the comparison.
 */
#ifndef MIGRATE_RUN_H
#define MIGRATE_RUN_H

#include "migrate/migration.h"
#include "migrate/options.h"

/*
 * Run it once.  The caller sets the options, the selection, and the address or
 * context.folder, and keeps what they point to; all else is zero.  If this
 * process has the store open already, it also sets context.store, which stays
 * open.
 *
 * Returns an exit status, and has reported why it is not EX_OK.  A quiet run
 * leaves two cases to its caller: EX_TEMPFAIL after an interrupt, and
 * EX_DATAERR with is_complete, where events were refused or differ.
 */
int migration_run(struct migration *);

/* Free what a run has left.  The address stays the caller's. */
void migration_fini(struct migration *);

#endif
