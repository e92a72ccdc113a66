/*
 * cache_gaps - the bytes of the cache's file that belong to no buffer.
 *
 * The library takes other things than buffers from the cache's memory, such as
 * the list of free pages during a compaction.  That shifts the buffers, and
 * leaves pieces of old pages between them, which no later page overwrites.
 * Private to bdb.
 */
#ifndef STORE_BDB_CACHE_GAPS_H
#define STORE_BDB_CACHE_GAPS_H

#include <db.h>

/*
 * Overwrite them with zeros, in the cache that holds this file's pages. Whoever
 * needs a buffer waits meanwhile.  Returns 0 or an error of the library; EINVAL
 * if its memory is not laid out as expected.
 */
int cache_gaps_clear(DB_ENV *, DB_MPOOLFILE *);

#endif
