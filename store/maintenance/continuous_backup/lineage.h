/*
 * lineage - whether a timeline may be the last copy of some events.
 *
 * A purge, the window of history and `rillctl backup forget` all ask here
 * before they drop a timeline.  Neither its age nor its silence allows that:
 * its store may be switched off, or may have been rolled back.  The record that
 * does is the handover that a takeover has noted (struct timeline).
 */
#ifndef STORE_MAINTENANCE_CONTINUOUS_BACKUP_LINEAGE_H
#define STORE_MAINTENANCE_CONTINUOUS_BACKUP_LINEAGE_H

#include "store/maintenance/continuous_backup/batch.h"
#include "store/maintenance/continuous_backup/catalog.h"

/* A timeline, as seen from another that stays. */
struct lineage {
	const struct catalog *catalog;
	const struct timeline *timeline;
	uint64_t survivor; /* the id of that other one */

	/* What is found out about it. */
	struct batch head;
	bool has_own_events; /* the survivor lacks them; nobody gave them up */
	bool has_offloaded;  /* its store may have segments nowhere else */
};

/*
 * Fill in the rest.  ERR_CONFLICT: dropping the timeline could lose events; the
 * bucket's why says which, and how to save them or give them up.  Also the
 * errors of batch_get_newest().
 */
enum err lineage_permit_drop(struct repository *, struct lineage *);

/*
 * When it was last active, or one of its children off the survivor's line. They
 * are judged by each other, and so have to expire together.
 */
int64_t lineage_last_active(const struct lineage *);

#endif
