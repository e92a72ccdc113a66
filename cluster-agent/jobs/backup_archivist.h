/*
 * backup_archivist - backups of the store to the configured folder, when asked
 * for.
 *
 * Its job makes one backup at a time, with
 * store/maintenance/backup/backup.h. What came of the last one stands in the
 * file `backed_up` of the data folder, as the member "last" of
 * archivist_report() does.
 */
#ifndef CLUSTER_AGENT_JOBS_BACKUP_ARCHIVIST_H
#define CLUSTER_AGENT_JOBS_BACKUP_ARCHIVIST_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct archivist;
struct background_job;
struct conf;
struct env;
struct json_t; /* jansson's */
struct keeper;
struct store;

/* The store is that of env in a cluster; NULL: alone.  All must stay. */
struct archivist *archivist_new(
    const struct conf *, struct env *, struct store *, struct keeper *);

/*
 * After its job was stopped.  A backup that hangs on its disk is abandoned, and
 * kept from the store.
 */
void archivist_free(struct archivist **);

/* For the job, whose argument is the archivist. */
enum err archivist_step(struct background_job *);
void archivist_interrupt(void *archivist);
void archivist_finish(struct background_job *);

/*
 * Begin a backup, without waiting for it: an increment if one will do, unless
 * full.  ERR_TAKEN: one is being made already.  ERR_BUSY: somebody else makes
 * one, see archivist_yield().  ERR_INVALID: there is no folder.
 */
enum err archivist_ask(struct archivist *, bool full);

/*
 * {"folder": path or null, "running": null or an object, "last": likewise},
 * for an answer; the caller's to drop.  The inner objects have "begunAt",
 * "isIncrement" and "bytes", the number of bytes copied; "running" also has
 * "bytesExpected", null if unknown, and "last" has "endedAt" and "error", null
 * or a sentence.
 */
struct json_t *archivist_report(struct archivist *);

/*
 * Leave the store to somebody else's backup, until archivist_resume().  False:
 * a backup is being made.
 */
bool archivist_yield(struct archivist *);
void archivist_resume(struct archivist *);

/* That backup has ended: it is the last one now. */
struct archivist_note {
	int64_t begun; /* ticks */
	bool is_increment;
	uint64_t bytes;
	const char *error; /* a sentence in UTF-8; NULL: it has succeeded */
};
void archivist_note(struct archivist *, const struct archivist_note *);

#endif
