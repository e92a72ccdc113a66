/*
 * block - consecutive events of $all, as segments store them.
 *
 * Unpacked, a block is a list of records in the order of their positions:
 *
 *   stream id v | number v | name length v | event length v | name | event
 *
 * with v as varint.h says, and the event as event_record.h has it.  So a block
 * names its streams itself.  Packed, it is one frame of zstd that has the size
 * and a checksum of its contents, and uses no dictionary: one that was trained
 * would hold pieces of data that no erasure reaches.
 */
#ifndef STORE_EVENTS_BLOCK_H
#define STORE_EVENTS_BLOCK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/err.h"
#include "lib/slice.h"

/*
 * A block ends with the record that makes it this long.  Longer ones pack
 * better, but a stream's events lie in as many blocks, and each is unpacked.
 */
#define BLOCK_BYTES ((size_t)8 << 10)

/*
 * A *run* of events of one stream is mostly read together, so a block may go on
 * with one until it is this long.  Rill 0.5 made all blocks so long.
 */
#define BLOCK_RUN_BYTES ((size_t)24 << 10)

/* A longer event has a block of its own, or its neighbours would be slow. */
#define BLOCK_MAX_SHARED_BYTES (4 * BLOCK_RUN_BYTES)

/* No block is longer, packed or not: it has room for the largest event. */
#define BLOCK_MAX_BYTES ((size_t)160 << 20)

struct block_record {
	uint64_t stream_id;
	int64_t number;
	struct slice stream; /* its name */
	struct slice event;  /* at least EVENT_LEAST_HEAD bytes */
};

/* A block in both of its forms, which are borrowed. */
struct packed_block {
	uint64_t first; /* the position of its first record */
	struct slice records, packed;
};

uint64_t block_record_position(const struct block_record *);

/* Add a record to an unpacked block.  The buf remembers if memory runs out. */
void block_add(struct buf *, const struct block_record *);

/*
 * Consume the first record of *rest, into which it then points.  False: there
 * is none, or it is malformed; only in the first case is *rest empty.
 */
bool block_next(struct slice *rest, struct block_record *);

/* An unpacked block that is being filled.  All zero at first. */
struct block_fill {
	size_t bytes;
	uint64_t stream_id; /* of its last record */
};

/* Whether a record goes into this block; if not, it begins the next one. */
bool block_takes(struct block_fill, const struct block_record *);

/* Add the packed form of some records to a buf.  ERR_NO_MEMORY. */
enum err block_pack(struct buf *packed, struct slice records);

/* Find the first of some bytes that look like a packed block.  False: none. */
bool block_find_packed(struct slice bytes, struct slice *packed);

/* How long a packed block says that its records are, which may be anything. */
uint64_t block_unpacked_bytes(struct slice packed);

/* Bits that tell a packed block from others with the same positions. */
uint64_t block_digest(struct slice packed);

/*
 * Replace the contents of a buf by a block's records.  ERR_CORRUPT: the frame
 * is damaged.  ERR_NO_MEMORY.
 */
enum err block_unpack(struct buf *records, struct slice packed);

#endif
