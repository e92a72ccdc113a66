/*
 * snapshot_cache - the rows that this process has read lately from a table with
 * versions, for its next reads.
 *
 * A reader of $all or of an index looks up the stream of each event, which
 * takes longer than to read the event.  A row is kept with the snapshot that
 * had it, and holds for another one if the undo log has no change since the
 * older of the two.  So writers need not know of the cache.
 *
 * Any thread may call, and none waits for another.  Private to bdb.
 */
#ifndef STORE_BDB_CACHES_SNAPSHOT_CACHE_H
#define STORE_BDB_CACHES_SNAPSHOT_CACHE_H

#include <stdbool.h>
#include <stdint.h>

#include "store/bdb/undo_log.h"

/* A row whose key and value are longer than this is not kept. */
#define SNAPSHOT_CACHE_MAX_ROW_BYTES 108

struct snapshot_cache;

struct snapshot_row {
	uint64_t snapshot;
	struct undo_key name;
	bool exists; /* else the value is empty */
	struct slice value;
};

/*
 * The log must outlive it.  It takes up to 8 MiB, as rows come.  NULL: there is
 * no memory; the other calls accept that, and find nothing.
 */
struct snapshot_cache *snapshot_cache_new(struct undo_log *);
void snapshot_cache_free(struct snapshot_cache **);

/*
 * Fill in a row that has its snapshot and its name.  The value is copied to the
 * caller's memory.  False: ask the table.
 */
bool snapshot_cache_get(struct snapshot_cache *, struct snapshot_row *,
    char memory[SNAPSHOT_CACHE_MAX_ROW_BYTES]);

void snapshot_cache_put(struct snapshot_cache *, const struct snapshot_row *);

#endif
