/*
 * transfer - copies the rows of a store of layout 2 into a new store.
 *
 * Each transaction records how far it has come, so after a crash the next call
 * goes on from the last one that was kept.
 */
#ifndef STORE_MAINTENANCE_CONVERT_TRANSFER_H
#define STORE_MAINTENANCE_CONVERT_TRANSFER_H

#include <stdint.h>

#include "lib/err.h"

struct convert_progress;
struct env;
struct layout2;

struct transfer {
	struct layout2 *old; /* open */
	struct env *env;
	uint64_t segment_bytes; /* as in struct reclaim */
	uint64_t log_bytes;     /* between two checkpoints */
	struct convert_progress *progress;
	uint64_t events; /* out: how many the old store has */
};

/*
 * ERR_CORRUPT, ERR_NO_MEMORY, ERR_IO: layout2_why() has a sentence if the old
 * store was the cause.  ERR_DISK_FULL, ERR_RECOVERY.
 */
enum err transfer_run(struct transfer *);

#endif
