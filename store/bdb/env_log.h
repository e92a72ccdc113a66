/*
 * env_log - the log files: which may be removed, and making the next one.
 *
 * A flush takes nearly twice as long if the file had no blocks yet for what is
 * flushed, since the file system must then write down where they are.  The
 * library makes its log files without most of their blocks.  (With DB_LOG_ZERO
 * it fills them at once, while all who append wait.)  So a spare one is made
 * before the library wants it.
 */
#ifndef STORE_BDB_ENV_LOG_H
#define STORE_BDB_ENV_LOG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"

struct env;

/* Log files that backups have not read yet. */
struct env_log_need {
	uint64_t backup_bytes; /* so much is kept for backups */
	bool is_held;          /* a backup is being made: keep all */
};

/*
 * Remove the log files that are needed neither by recovery nor by others; *n
 * gets how many.  If the disk has no room for as much again, files that are
 * held for a backup are removed too, since a backup may take for ever.
 */
enum err env_remove_logs(
    struct env *, const struct env_log_need *, unsigned int *n);

/*
 * Make the next log file if it will soon be needed and there is room; this
 * takes a while.  None is made if the flushes since the last call were large.
 * Only one thread may call it.
 *
 * ERR_DISK_FULL, ERR_IO: the log says so, and the library will make the file
 * itself.
 */
enum err env_prepare_log(struct env *);

/*
 * Pad the log until it goes on in a new file, write a checkpoint there, and
 * remove all older files, also those that backups have not read.  Nothing that
 * was logged before the call is left, in the log's buffer either.
 * ERR_BUSY: a transaction that was open then has not ended.  ERR_RECOVERY,
 * ERR_DISK_FULL, ERR_IO.
 */
enum err env_renew_log(struct env *);

/* The number in the name of a log file, log.NNNNNNNNNN. */
uint32_t env_log_number(const char *path);

/*
 * Make a spare file in dir, with so many zero bytes that are on the disk.
 * Returns 0, or errno, and then there is no spare.
 */
int env_make_spare_log(const char *dir, const char *name, size_t bytes);

/*
 * To be called when the library is about to create the file at path.  Whether
 * that is a log file that does not exist.  If there is a spare, it becomes this
 * file, whose name has to be flushed before anybody writes to it.
 */
bool env_take_spare_log(const char *path);

/*
 * How many bytes have been logged since the last checkpoint ended.
 * ERR_RECOVERY, ERR_NO_MEMORY.
 */
enum err env_log_since_checkpoint(struct env *, uint64_t *bytes);

/* Write changed pages until half of the cache is clean, so writers need not. */
enum err env_clean_cache(struct env *);

#endif
