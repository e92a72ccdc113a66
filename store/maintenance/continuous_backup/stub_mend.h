/*
 * stub_mend - a whole segment in place of a stub whose objects are gone.
 *
 * Another store with the same past, such as a clone, may have rewritten the
 * segment, and then dropped the old objects.  The catalog names segments by
 * their positions, so those that replaced it can be found.
 *
 * This store's tables say which events the segment has.  One is taken only if
 * its position, stream, number and id are what they say, and a segment that
 * contradicts them anywhere is of another history: nothing of it is used.  The
 * stub's resident events come first, so what this store has erased stays so.
 * What the other one has scavenged gets a stand-in (export/stand_ins.h), which
 * keeps the event's id.  What only the other one has erased is marked as lost.
 */
#ifndef STORE_MAINTENANCE_CONTINUOUS_BACKUP_STUB_MEND_H
#define STORE_MAINTENANCE_CONTINUOUS_BACKUP_STUB_MEND_H

#include "store/maintenance/continuous_backup/repository.h"

struct env;
struct keeper;

struct stub_mend {
	struct repository *repository;
	struct env *env;
	struct keeper *keeper; /* NULL: nobody deletes segments meanwhile */
	uint64_t position;     /* one of the segment's */
	const char *blob;      /* that its stub names */
};

/*
 * It reads the whole table of positions, and works in DATA/cache/download, so
 * only one may run at a time.  ERR_OK: the store has no such stub any more.
 * After an error the stub stays.  ERR_CORRUPT: the backup does not have these
 * events.  ERR_BUSY: try again.  Also the errors of repository.h and txn.h.
 */
enum err stub_mend_run(const struct stub_mend *);

#endif
