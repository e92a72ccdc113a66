/*
 * hot_copy - the tables and the log of a store that is in use, piece by piece.
 *
 * It feeds a backup to a folder, a snapshot in the bucket, and a new member.
 * The log comes after the tables, so that it has all that changed them
 * meanwhile, and recovery makes one state of them.  Each page is checked as it
 * is read.
 *
 * The caller has the agent keep the log's files.  Segments never change, so
 * each destination takes just those that it lacks, of the ones named at the
 * log's end.
 */
#ifndef STORE_MAINTENANCE_HOT_COPY_H
#define STORE_MAINTENANCE_HOT_COPY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"
#include "store/bdb/env_copy.h"

/* The pieces of a file come in order, from byte 0; an empty file has one. */
struct hot_copy_piece {
	const char *file; /* its name in the data folder */
	uint64_t at;
	struct slice bytes; /* at the start of the copy's room */
	bool is_table, is_last;
};

struct hot_copy;
typedef enum err hot_copy_step_f(struct hot_copy *, struct env *);

struct hot_copy {
	const char *dir;
	char *room;
	size_t size; /* of room, a multiple of ENV_PAGE_BYTES */

	/*
	 * Run a step inside the store.  put() is called outside, and may be
	 * slow.
	 */
	enum err (*visit)(struct hot_copy *, hot_copy_step_f *);

	/* Note what the copy is to end with, and call hot_copy_mark_end(). */
	hot_copy_step_f *find_end;
	enum err (*put)(struct hot_copy *, const struct hot_copy_piece *);
	void *arg;

	/*
	 * Out: the log's files, and how much of the last one belongs to the
	 * copy.
	 */
	uint32_t first_log, last_log;
	uint64_t last_bytes;

	/* Out: the file that was read last.  */
	char file[64];
	uint64_t at;
	bool is_page_damaged; /* the one at that offset */
	int error;            /* an errno, if reading that file failed */

	struct env_pages pages; /* private */
};

/*
 * All of the tables, and then the log.  The errors of the callbacks;
 * ERR_CORRUPT: a page is damaged; ERR_DISK_FULL: the agent has removed a log
 * file for lack of space; ERR_IO, ERR_RECOVERY.
 */
enum err hot_copy_run(struct hot_copy *);

/*
 * Only the tables; or only the log, from a file that an earlier copy ends in.
 */
enum err hot_copy_tables(struct hot_copy *);
enum err hot_copy_log(struct hot_copy *, uint32_t first);

/* Any other file of the folder that does not change.  ERR_IO: see error. */
enum err hot_copy_file(struct hot_copy *, const char *name);

/* Flush the log; all that was committed before the call is in the copy. */
hot_copy_step_f hot_copy_mark_end;

#endif
