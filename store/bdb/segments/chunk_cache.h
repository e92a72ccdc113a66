/*
 * chunk_cache - the readers' side of DATA/cache, which has chunks of offloaded
 * segments as files.
 *
 * A reader that misses one sends its name to a socket there.  The fetcher
 * (store/maintenance/continuous_backup/fetcher.h) answers with the file, or
 * with an empty NAME.failed.  So only that process needs the bucket's
 * credentials.
 */
#ifndef STORE_BDB_SEGMENTS_CHUNK_CACHE_H
#define STORE_BDB_SEGMENTS_CHUNK_CACHE_H

#include <stdint.h>

#include "lib/err.h"

#define BLOB_ID_SIZE 25 /* hexadecimal, with the NUL */
#define CHUNK_BYTES  ((size_t)2 << 20)

#define CHUNK_CACHE_SOCKET "requests"
#define CHUNK_CACHE_FAILED ".failed"

#define CHUNK_READ_AHEAD 4 /* chunks */

/* For all the chunks that one operation needs. */
#define CHUNK_CACHE_TIMEOUT_MS 60000

/* This is also what goes through the socket, one per connection. */
struct chunk_name {
	char blob[32];
	uint64_t index;
};

/* The caller frees it. */
char *chunk_cache_path(
    const char *dir, const struct chunk_name *, const char *suffix);

/* A descriptor to read it; -1: it is now this thread's missed chunk. */
int chunk_cache_open(const char *dir, const struct chunk_name *);

/* Have a chunk fetched, without waiting.  NULL: this thread's missed one. */
void chunk_cache_request(const char *dir, const struct chunk_name *);

/*
 * Have this thread's missed chunk fetched, and wait, at most until a moment of
 * clock_mono_ms().  Never call it in a transaction.  ERR_OFFLOADED: it did not
 * come, or no fetcher runs.
 */
enum err chunk_cache_await(const char *dir, int64_t deadline_ms);

#endif
