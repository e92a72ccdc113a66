/*
 * blob - anything large, as numbered objects of about CHUNK_BYTES.
 *
 * Its id is the catalog's epoch when it was begun, and 64 random bits.  It is
 * garbage until the catalog names it: see sweep.h.
 */
#ifndef STORE_MAINTENANCE_CONTINUOUS_BACKUP_BLOB_H
#define STORE_MAINTENANCE_CONTINUOUS_BACKUP_BLOB_H

#include "store/bdb/segments/chunk_cache.h"
#include "store/maintenance/continuous_backup/repository.h"

#define BLOB_PREFIX          "blobs/"
#define BLOB_MAX_CHUNK_BYTES (CHUNK_BYTES + CHUNK_BYTES / 64) /* as stored */

struct blob {
	char id[BLOB_ID_SIZE];
	uint64_t chunks, bytes; /* before compression */
};

void blob_init(struct blob *, uint64_t epoch);

/* Upload the next chunk. */
enum err blob_add(
    struct repository *, struct blob *, struct slice, bool compresses);

void blob_key(char key[REPOSITORY_KEY_SIZE], const char *id, uint64_t index);

/* The reverse.  False: it is not the key of a chunk. */
bool blob_parse_key(const char *key, char id[BLOB_ID_SIZE]);

uint64_t blob_epoch(const char *id);

#endif
