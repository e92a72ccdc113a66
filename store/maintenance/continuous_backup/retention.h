/*
 * retention - what a master may drop from the catalog, by itself or for a
 * purge.
 *
 * A store drops only from its own timeline, and as the main line from those
 * that nobody needs (lineage.h).  It drops nothing while the main line is
 * disputed, while it has a twin, or before it is settled (watch.h).
 *
 * These are for the edits of catalog_update(), and have the errors of
 * main_line_resolve().
 */
#ifndef STORE_MAINTENANCE_CONTINUOUS_BACKUP_RETENTION_H
#define STORE_MAINTENANCE_CONTINUOUS_BACKUP_RETENTION_H

#include "store/maintenance/continuous_backup/holds.h"

struct retention {
	struct repository *repository;
	struct claimant node; /* whose timeline the catalog has */
	bool is_settled;
	int64_t now, window; /* in ticks; the latter is "backup_days" */

	/* For a member: whether another may have this URL. */
	bool (*is_member)(void *arg, const char *url);
	/* A timeline is kept beyond the window, for this reason.  May be NULL.
	 */
	void (*on_kept)(void *arg, const char *why);
	void *arg;
};

/* Drop what has left the window, and the holds that have ended. */
enum err retention_expire(const struct retention *, struct catalog *);

/*
 * Whether all history may go, after retention_expire().  ERR_BEHIND: that
 * comes within about a minute.  ERR_CONFLICT: it takes days, or a person.  The
 * bucket's why says what the purge waits for, and names the command.
 */
enum err retention_permit_purge(const struct retention *, struct catalog *);

/*
 * Whether a replica has done its part of a purge, once its hold is up to date.
 * ERR_CONFLICT: it has a twin, whose hold the master may take for its own.
 */
enum err retention_permit_replica(
    const struct retention *, const struct catalog *);

/* Whether this store is the one that deletes the objects which none needs. */
bool retention_may_sweep(const struct retention *, const struct catalog *);

/*
 * A person's word.  ERR_INVALID: it is not forced, and could lose events; the
 * bucket's why says which.
 */
enum err retention_forget(
    struct repository *, struct catalog *, uint64_t timeline, bool is_forced);

#endif
