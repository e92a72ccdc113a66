/*
 * holds - which data folders rely on which segments of a catalog.
 *
 * A hold belongs to a data folder on one timeline, and passes from each of its
 * runs to the next (run_id.h).  Stopping releases nothing.  Two holds of one
 * folder on one timeline are *twins*: a disk was cloned, or rolled back.
 *
 * These only edit the catalog, and the holders that they return are borrowed.
 */
#ifndef STORE_MAINTENANCE_CONTINUOUS_BACKUP_HOLDS_H
#define STORE_MAINTENANCE_CONTINUOUS_BACKUP_HOLDS_H

#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/maintenance/continuous_backup/repository.h"
#include "store/maintenance/continuous_backup/catalog.h"
#include "store/maintenance/continuous_backup/run_id.h"

/* A running node. */
struct claimant {
	const struct run_ids *ids;
	const struct backup_state *state; /* its store's */
	const char *url;
	bool is_member; /* of a cluster */
	bool has_held;  /* on this timeline, in this run */
};

/* The node's own, of this run or an earlier one.  NULL: it has none. */
struct holder *holds_find(const struct catalog *, const struct claimant *);

/* Another hold of its folder on its timeline, or NULL. */
struct holder *holds_find_twin(const struct catalog *, const struct claimant *);

/*
 * Put this run on the node's hold, which is made if there is none.  A member
 * releases that of the member that it replaces.  ERR_TOO_LARGE: the catalog has
 * no room for another.  ERR_BUSY: the state is out of date.
 */
enum err holds_claim(struct repository *, struct catalog *,
    const struct claimant *, struct holder **);

/* Have it hold exactly those of these segments that the catalog has. */
void holds_set(
    struct catalog *, const struct holder *, const struct segment *, size_t n);

/* For a replica that needs none: release its own, and the replaced one's. */
void holds_withdraw(struct catalog *, const struct claimant *);

/* Release all that it holds, and free its slot. */
void holds_release(struct catalog *, struct holder *);

/* The number by which people name it. */
uint64_t holds_number(const struct holder *);

bool holds_have_any(const struct catalog *, uint64_t timeline);

/* Whether a node of this timeline may have segments nowhere else. */
bool holds_have_offloaded(const struct catalog *, uint64_t timeline);

/*
 * Whether the node's folder was copied from a store that was running then, and
 * that now disputes its timeline.
 */
bool holds_have_displaced(const struct catalog *, const struct claimant *);

#endif
