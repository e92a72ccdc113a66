/*
 * env_io - what the library calls in place of the system's own functions.
 *
 * A disk that fails is treated like a crash: the process that meets the failure
 * panics the environment, and recovery starts from what is on the disk.
 *
 * A flush that fails may lose what it was to write.  On Linux the pages count
 * as written afterwards, so the next flush of the same file succeeds, and the
 * file has a hole.  So nobody may continue after the first failure.  The
 * system's copies of the file's pages are dropped here, so that recovery sees
 * what is on the disk, as after a power failure.
 *
 * Each page that is read from a table is checked here: see page_check.h.
 */
#ifndef STORE_BDB_ENV_IO_H
#define STORE_BDB_ENV_IO_H

#include <stdbool.h>
#include <stdint.h>

struct env;

/*
 * Install these functions, for the one environment of this process.  Returns 0,
 * or the library's error.
 */
int env_io_begin(struct env *);

/* To be called when the environment is closed. */
void env_io_end(void);

/*
 * While this is on, end the process if memory or a part of the log is missing.
 * It is on while the library makes a handle or recovers, since it then does not
 * notice such failures.  Returns 0, or the library's error.
 */
int env_io_set_strict(bool on);

/*
 * Have this thread wait for the disk after every few of the next pages that it
 * writes; 0 ends that.  A flush of the log queues behind all that the disk has
 * been given, and a checkpoint would give it tens of megabytes at once.
 */
void env_io_pace(unsigned int pages);

/* How many pages the calling thread has read from the disk so far. */
uint64_t env_io_own_pages(void);

/*
 * After a recovery: whether it has read a page of zeros, and not filled it.
 * That page is then in the cache unchecked, and the library may loop on it.
 */
bool env_io_has_left_hole(void);

/* How often the library has opened a file in this process; it wraps. */
unsigned int env_io_opens(void);

/* Whether the path is that of one of the library's log files. */
bool env_io_is_log(const char *path);

/*
 * Flush the log files in dir.  Needed before recovery, which assumes that their
 * contents are durable, and may write pages before the log.  Returns 0, or
 * errno; the log names the file.
 */
int env_io_flush_logs(const char *dir);

#endif
