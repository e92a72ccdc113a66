/*
 * usage - what the store takes of its disk, and how its cache does.
 */
#ifndef STORE_PROCESS_STATS_USAGE_H
#define STORE_PROCESS_STATS_USAGE_H

#include <stdint.h>

#include "lib/err.h"
#include "store/bdb/env.h"

struct store;

struct usage {
	uint64_t table_bytes; /* of the tables once written, and the segments */
	uint64_t log_bytes;   /* of the log files */
	struct env_stat library;
	uint64_t disk_bytes, disk_free_bytes; /* of the data folder */
};

/*
 * Without waiting for a store that is not open: ERR_UNAVAILABLE, and only
 * what the disk's file system says is known; the rest is 0.
 */
enum err usage_read(struct store *, const char *dir, struct usage *);

/*
 * The same of a data folder, without the library: what the files have
 * now.  Nothing is known of the library itself.
 */
void usage_look_at_files(struct usage *, const char *dir);

#endif
