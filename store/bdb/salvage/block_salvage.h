/*
 * block_salvage - the blocks of events that can still be read from a segment's
 * file, from the open segment's table, or from the transaction log.
 *
 * Damage is passed over, and nothing is written or logged.  All calls return
 * ERR_NO_MEMORY, and the error with which the callback has ended them.
 */
#ifndef STORE_BDB_SALVAGE_BLOCK_SALVAGE_H
#define STORE_BDB_SALVAGE_BLOCK_SALVAGE_H

#include "store/bdb/segments/segment_file.h"

struct table_salvage;

/* The records are all that these positions have, and may be none. */
struct salvaged_block {
	struct position_range positions;
	struct slice records; /* borrowed; well-formed, and in order */
};

struct block_salvage {
	enum err (*each)(void *arg, const struct salvaged_block *);
	void *arg;
};

/*
 * Those of the file with this name, which needs neither its header nor its
 * directory: a block begins with zstd's magic number, and ends with a checksum.
 * A stub does need both, and a fetcher for dir.  ERR_OFFLOADED: a block did not
 * come.  ERR_IO: the file cannot be opened, and errno says why.
 */
enum err block_salvage_segment(
    const char *dir, const char *name, const struct block_salvage *);

enum err block_salvage_open_segment(
    const struct table_salvage *, const struct block_salvage *);

/*
 * Those that committed transactions have added to the open segment, oldest
 * first.  Most come twice, plain and packed.  Unless the log is whole, a
 * transaction also counts if its commit may be in a part that is lost.  ERR_IO
 * as above.
 */
enum err block_salvage_log(
    const char *dir, bool is_whole, const struct block_salvage *);

#endif
