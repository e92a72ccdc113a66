/*
 * rewrite - one segment file, from the blocks that now have its positions.
 *
 * Blocks without removals are copied as they are.  Only reclaim.c uses it.
 */
#ifndef STORE_MAINTENANCE_REWRITE_H
#define STORE_MAINTENANCE_REWRITE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/err.h"
#include "store/bdb/segments/segment_file.h"

struct env;

struct rewrite {
	/*
	 * The caller sets first, end and generation.  The positions are those
	 * of whole blocks, which are packed and committed.
	 */
	struct segment segment;
	uint64_t max_bytes;   /* unless 0, end is lowered once it has so many */
	uint64_t truncations; /* see block_writer_truncations() */
	bool (*proceed)(void *arg); /* or NULL */
	void *arg;
	uint64_t reached; /* out: the position below which all could be read */
	bool is_written;  /* out: the file is complete */
	struct buf applied; /* private: the removals that it has taken in */
};

/*
 * Write the file, and fill the segment in.  The errors of reclaim_run(), and
 * ERR_CORRUPT: a block cannot be read.
 */
enum err rewrite_segment(struct env *, struct rewrite *);

/*
 * Once readers know only the new segment: delete the removals that it has.
 * Those that an error leaves go with the next rewrite.
 */
enum err rewrite_delete_removals(struct env *, struct rewrite *);

void rewrite_fini(struct rewrite *);

#endif
