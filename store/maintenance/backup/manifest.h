/*
 * manifest - what a backup consists of.
 *
 * Knows the file, not the store.
 *
 * The folder of a backup has the file backup.json, a JSON object, and the
 * folder whose number it has, with the tables, segments and log files.  It is
 * written last, in place of the one before, so what it names is whole; a
 * folder without it is no backup, or one that was not finished.  Files may
 * have more bytes than it says, which an increment left that was not
 * finished: those do not count.
 *
 * It has the SHA-256 of each file, and of itself, in hexadecimal digits as
 * sha256sum prints them.  Those that Rill 0.1.0 made first have none of them.
 * A table that it does not name is one that the store did not have yet.
 * Backups of releases up to 0.4 have the tables of layout 2, and no segments.
 *
 * "damaged" names the segments that were so in the store already, each with a
 * sentence.  What was left of them is listed like any other segment.
 *
 * It also carries the record of a move from KurrentDB's folder, since that is
 * how rill(1) knows to require sign-in for the restored store.
 */
#ifndef STORE_MAINTENANCE_BACKUP_MANIFEST_H
#define STORE_MAINTENANCE_BACKUP_MANIFEST_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "store/bdb/env_copy.h"
#include "store/bdb/tables/all.h"

#define MANIFEST_FILE     "backup.json"
#define MANIFEST_FOLDER   "store-" /* and its number */
#define MANIFEST_WHY_SIZE 400

#define MANIFEST_SUM_SIZE 65 /* with the NUL */

struct json_t;     /* jansson's */
struct sha256_ctx; /* nettle's */

struct manifest {
	unsigned int folder;  /* the number in its name, from 1 on */
	char id[ENV_ID_SIZE]; /* of the store */
	/* A cluster's id, and the last entry that is surely in it; else 0. */
	uint64_t cluster, applied;
	struct event_stamp last; /* its last event; all zero before 0.6 */
	int64_t full_at;         /* ticks: when the tables had been copied */
	int64_t at;              /* ticks: what was committed then is in it */
	uint32_t first_log, last_log;
	uint64_t last_bytes;              /* of the last log file */
	struct json_t *tables, *segments; /* lengths by names; or NULL */
	struct json_t *sums;              /* by the names of files; or NULL */
	struct json_t *damaged;           /* sentences by names; or NULL */
	struct json_t *move;              /* the node's move.json; or NULL */
};

/* Free what the manifest points to. */
void manifest_fini(struct manifest *);

/* A file's length in tables or segments; 0: it is not listed. */
uint64_t manifest_length(const struct json_t *files, const char *file);
void manifest_set_length(struct json_t **files, const char *file, uint64_t);

/* The sum of all lengths in tables or segments. */
uint64_t manifest_total(struct json_t *files);

/* Whether the backup is of a store of layout 2. */
bool manifest_is_layout_2(const struct manifest *);

/* Finish a checksum, and note it as that of a file. */
void manifest_set_sum(struct manifest *, const char *file, struct sha256_ctx *);

/* Note the checksum that another manifest has for a file, if it has one. */
void manifest_copy_sum(
    struct manifest *, const struct manifest *from, const char *file);

/* Finish a checksum.  False: another one was noted for the file. */
bool manifest_has_sum(
    const struct manifest *, const char *file, struct sha256_ctx *);

/*
 * Read the manifest in dir; manifest_fini() frees it.  ERR_NO_EVENT: there is
 * none.  ERR_IO, ERR_CORRUPT: why says what is wrong, in a sentence.
 */
enum err manifest_read(
    struct manifest *, const char *dir, char why[MANIFEST_WHY_SIZE]);

/* Write the manifest in place of the old one.  Returns 0, or errno. */
int manifest_write(const struct manifest *, const char *dir);

/* The path of the folder with the files; the caller frees it. */
char *manifest_folder(const struct manifest *, const char *dir);

#endif
