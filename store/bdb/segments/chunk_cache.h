/*
 * chunk_cache - the readers' side of DATA/cache, which has chunks of offloaded
 * segments, and parts of chunks, as files.
 *
 * A reader that misses a part sends a request to a socket there.  The fetcher
 * (store/maintenance/continuous_backup/fetcher.h) answers with the part or its
 * chunk, or with an empty file that says why not.  So only that process needs
 * the bucket's credentials.
 *
 * A transaction that misses a part fails, and runs again when that has come.
 * By then the cache may have lost the parts that it read before.  So from its
 * first wait on, a thread *holds* all that it reads, in a file without a name,
 * and each try gets further however small the cache is.
 */
#ifndef STORE_BDB_SEGMENTS_CHUNK_CACHE_H
#define STORE_BDB_SEGMENTS_CHUNK_CACHE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/bucket/envelope.h"
#include "lib/err.h"

#define BLOB_ID_SIZE 25 /* hexadecimal, with the NUL */
#define CHUNK_BYTES  ((size_t)2 << 20)

#define CHUNK_CACHE_FAILED ".failed"
#define CHUNK_CACHE_MOVED  ".moved" /* the store has another file by now */

#define CHUNK_READ_AHEAD 4 /* chunks */

#define CHUNK_CACHE_TIMEOUT_MS 60000 /* for one part */
#define CHUNK_CACHE_MAX_MISSES 256   /* that one wait fetches */

#define CHUNK_PROOF_SIZE 32

/* It has no padding, and blob is filled up with NULs: compare its bytes. */
struct chunk_part {
	char blob[32];
	uint64_t index;         /* of the chunk */
	uint32_t offset, bytes; /* in it; both 0: the whole chunk */
};

/* This is what goes through the socket, one per connection. */
struct chunk_request {
	struct chunk_part part;
	uint64_t position; /* the first of the stub's segment */

	/*
	 * A range around the part that can be fetched alone, and what it takes
	 * to decrypt and check that: see segment_stub.h.  0 bytes: none.
	 */
	uint32_t range_offset, range_bytes;
	unsigned char proof[CHUNK_PROOF_SIZE];
	struct envelope_salt salt;
};

/* The caller frees it. */
char *chunk_cache_path(
    const char *dir, const struct chunk_part *, const char *suffix);

/* Whether the cache has this file. */
bool chunk_cache_has_file(
    const char *dir, const struct chunk_part *, const char *suffix);

/* Whether it has the part, by itself or in its chunk. */
bool chunk_cache_has(const char *dir, const struct chunk_part *);

/* Whether this thread holds it. */
bool chunk_cache_is_held(const struct chunk_part *);

/* Copy a part's bytes.  ERR_OFFLOADED: it is not here.  ERR_IO. */
enum err chunk_cache_read(const char *dir, const struct chunk_part *, char *);

/*
 * Remove a part that is damaged or cannot be read, so that it is fetched again.
 * False: this thread has tried that often enough, and should give up.
 */
bool chunk_cache_drop(const char *dir, const struct chunk_part *);

/* Note what this thread has missed, or take the last such note back. */
void chunk_cache_note_miss(const struct chunk_request *);
void chunk_cache_withdraw_miss(void);

/*
 * Whether the next wait would fetch a further miss.  That is not so before a
 * thread's first wait, so a read of one block pays nothing for it.
 */
bool chunk_cache_takes_misses(void);

/* Have a part fetched, without waiting.  NULL: this thread's last miss. */
void chunk_cache_request(const char *dir, const struct chunk_request *);

/*
 * Have what this thread has missed fetched, and hold it.  Never call it in a
 * transaction, and call chunk_cache_release() after the last try.  ERR_BEHIND:
 * the stub has been replaced, so look its segment up again.  ERR_OFFLOADED:
 * nothing came, there is no room to hold it, or no fetcher runs.
 */
enum err chunk_cache_await(const char *dir);

/* Let go of what this thread holds, if anything. */
void chunk_cache_release(void);

#endif
