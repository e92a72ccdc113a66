/*
 * segment_hash - the hash of a segment's records, however they are cut into
 * blocks.
 *
 * It is the SHA-256 of each record's length 4 and UMAC-128.  SHA-256 of the
 * records themselves would take longer than all else that a check or a copy
 * does, on a processor without instructions for it.  The key of the UMAC is no
 * secret, so the hash tells versions apart and shows damage, but not forgery.
 */
#ifndef STORE_BDB_SEGMENTS_SEGMENT_HASH_H
#define STORE_BDB_SEGMENTS_SEGMENT_HASH_H

#include <nettle/sha2.h>
#include <nettle/umac.h>

#include "store/bdb/segments/segment_file.h"

struct segment_hash {
	struct umac128_ctx record;
	struct sha256_ctx all;
};

void segment_hash_init(struct segment_hash *);

/* Add whole records (store/events/block.h).  A malformed rest counts as one. */
void segment_hash_add(struct segment_hash *, struct slice records);

void segment_hash_finish(
    struct segment_hash *, unsigned char out[SEGMENT_HASH_SIZE]);

#endif
