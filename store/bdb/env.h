/*
 * env - the Berkeley DB environment, and its errors; env_tables.h, which comes
 * with it, has its tables.
 *
 * There is at most one of these in a process: the library's own locks require
 * it.
 */
#ifndef STORE_BDB_ENV_H
#define STORE_BDB_ENV_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "store/bdb/env_tables.h"

#define ENV_LOG_FILE_BYTES   (32u << 20)
#define ENV_LOG_BUFFER_BYTES (4u << 20)

struct env;

struct env_options {
	const char *dir;
	size_t cache_bytes; /* 0: automatic; only a recovery heeds it */
	bool recover;     /* for the agent: recover first, then create tables */
	bool from_backup; /* apply all of the log, not only its end */
	bool without_tables; /* open none: they have another layout */
	bool sync;           /* a commit waits for the disk */
};

/*
 * Join the environment in options->dir, or recover it, and open the tables.
 *
 * ERR_RECOVERY: it must be recovered first; with recover, a file is damaged or
 * missing.  For that, ERR_DISK_FULL and ERR_IO, the log says why.
 * ERR_CORRUPT: another version of the library has made it.  ERR_BUSY: a writer
 * is stalled, or the shared regions keep growing; try again.
 */
enum err env_open(struct env **, const struct env_options *);

/* The size of the automatic cache, where the node may use so much memory. */
size_t env_automatic_cache_bytes(uint64_t memory_bytes, bool in_files);

/* Close the environment properly.  Accepts NULL inside. */
void env_close(struct env **);

/*
 * For the agent, while no other process is inside: close the environment,
 * rewrite the tables that hold event data, and open it with new shared memory.
 * Other threads wait meanwhile.  See store/bdb/purge/table_rewrite.h for what
 * that means for backups.
 *
 * ERR_RECOVERY: it is not open, and the process must end.  After other errors
 * it is.  ERR_BUSY: a thread did not finish its call in time.  The errors of
 * env_checkpoint() and table_rewrite_all().
 */
enum err env_reopen(struct env *, const struct env_options *);

/*
 * Leave an environment that has panicked, or whose agent is gone, without
 * touching the shared memory.  Some memory of the library is never freed.
 */
void env_abandon(struct env **);

/* Make every call on it fail with ERR_RECOVERY, in all processes. */
void env_panic(struct env *);

/* Whether the library has told this process that recovery is needed. */
bool env_panicked(const struct env *);

/*
 * Whether no process has found that recovery is needed.  To be asked after a
 * commit.  If another process has just failed to flush the log, our own flush
 * succeeds, but the log has a hole before our record.
 */
bool env_is_sound(struct env *);

/*
 * Write a checkpoint if at least kbytes of log were written since the last one;
 * 0: always.  ERR_RECOVERY, ERR_DISK_FULL, ERR_IO.
 */
enum err env_checkpoint(struct env *, uint32_t kbytes);

/* Wait until every commit so far is on the disk.  The same errors. */
enum err env_flush(struct env *);

/* What the library counts about an environment. */
struct env_stat {
	uint64_t cache_hits, cache_misses; /* since the last recovery */
	uint64_t written_pages;            /* likewise */
	uint64_t stream_hits,
	    stream_misses;    /* of those, in the table of streams */
	uint64_t dirty_pages; /* in the cache, and still to be written */
	int64_t checkpoint_s; /* when the last one was written; since 1970 */
};
enum err env_stat(struct env *, struct env_stat *);

/* Its folder, for as long as it is open. */
const char *env_dir(struct env *);

/* The library's name and version, in one line. */
const char *env_library(void);

/* For tests: the nth env_fault() from now returns db_error, once; 0: none. */
void env_set_fault(struct env *, unsigned int nth, int db_error);

/* Before each call on a table: 0, or an error of that or of interrupt.h. */
int env_fault(struct env *);

/* regions_dup_memory(), for a thread that may run during env_reopen(). */
size_t env_dup_regions(struct env *, int *fds);

#endif
