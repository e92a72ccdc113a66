/*
 * drill - whether a node's continuous backup restored, when that was last
 * tried.
 *
 * The file `drilled` has the outcome, of the agent's drills and of rillctl's.
 */
#ifndef STORE_MAINTENANCE_SCRATCH_DRILL_H
#define STORE_MAINTENANCE_SCRATCH_DRILL_H

#include <stdint.h>

#include "store/maintenance/continuous_backup/repository.h"

#define DRILL_ERROR_SIZE 500

struct scratch_store;

/* Times are in ticks, and 0 if there is none. */
struct drill_record {
	int64_t since; /* when the first drill was due */
	int64_t passed, ended;
	char error[DRILL_ERROR_SIZE]; /* of the one that ended last, or empty */
	char object[REPOSITORY_KEY_SIZE]; /* the first that failed it, or empty
					   */
};

/* All zero if the file is missing or damaged. */
void drill_record_read(struct drill_record *, const char *data);

/* A failure is logged. */
void drill_record_write(const struct drill_record *, const char *data);

/*
 * A drill has ended with this sentence; NULL: it has passed.  Its store is NULL
 * if it had none.  After a failure the node checks its backup at once.
 */
void drill_record_outcome(
    const char *data, const struct scratch_store *, const char *error);

/*
 * Why a drill has failed, given what scratch_store_restore() returned: a
 * sentence that lasts as long as the store.  Damage counts even if the restore
 * got around it.  NULL: it has passed.
 */
const char *drill_explain(const struct scratch_store *, enum err);

/*
 * Whether that outcome says something about the backup.  An interruption, a
 * wrong key, or a lack of credentials or of space does not.
 */
bool drill_is_conclusive(const struct scratch_store *, enum err);

#endif
