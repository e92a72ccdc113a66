/*
 * scrub - whether a repository has the objects that its catalog names.
 *
 * A listing finds what is missing, and a share of the objects is read to find
 * damage.  An object that cannot be read while the catalog can counts as
 * damaged: it may be archived, or its KMS key may be gone.  Nothing is written.
 */
#ifndef STORE_MAINTENANCE_CONTINUOUS_BACKUP_SCRUB_H
#define STORE_MAINTENANCE_CONTINUOUS_BACKUP_SCRUB_H

#include "store/maintenance/continuous_backup/catalog.h"

/* A blob with a bad object, or the newest bad batch. */
struct flaw {
	struct blob blob; /* all zero for a batch */
	enum { FLAW_SEGMENT, FLAW_SNAPSHOT, FLAW_ERASURES, FLAW_BATCH } kind;
	char segment[SEGMENT_NAME_SIZE];
	uint64_t number;   /* of the chunk or the batch */
	uint64_t revision; /* of the catalog, when it was found */
};

/* All zero at first. */
struct scrub {
	/* The caller sets these before a comparison. */
	uint64_t timeline; /* whose snapshots and batches count; 0: nobody's */
	uint64_t head;     /* the number of a batch that it has shipped */
	uint64_t turn;     /* each next one reads the next share */

	struct catalog catalog; /* of the last call; not for writing back */
	struct flaw *flaws;
	size_t nflaws;
};

void scrub_fini(struct scrub *);

/*
 * Replace the flaws by those that the repository has now.  The suspects, from
 * scrub_print(), are read besides the share.  The errors of catalog_load();
 * the flaws are then as before.
 */
enum err scrub_compare(
    struct repository *, struct scrub *, struct slice suspects);

/*
 * Drop the flaws that were mended, or that the catalog no longer names.  The
 * errors of catalog_load().
 */
enum err scrub_review(struct repository *, struct scrub *);

/* The key of a flaw's bad object. */
void scrub_key(
    char key[REPOSITORY_KEY_SIZE], const struct scrub *, const struct flaw *);

/* Add the keys of all flaws, one on each line. */
void scrub_print(struct buf *, const struct scrub *);

/*
 * Whether the timeline's newest snapshot and the commits after it restore
 * without the flawed object.  A segment must be one that its store lacks now.
 */
bool scrub_can_spare(const struct scrub *, const struct flaw *);

/*
 * Compare a segment's blob with a file.  ERR_OK: it has the same blocks at the
 * same places.  ERR_NO_EVENT: so have those of its objects that can be read.
 * ERR_WRONG_VERSION: it is another, or the file cannot be read.
 */
enum err scrub_match_file(
    struct repository *, const struct blob *, const char *path);

#endif
