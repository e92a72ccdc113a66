/*
 * numbering - what another store needs, beside the events, to have the same
 * positions and index numbers.
 *
 * It comes as JSON documents: a header, and one for each block of an index.
 *
 *   {"store":"ID","end":900,"eventsEnd":734,"floor":2000,"irregularEnd":0,
 *    "unindexedEnd":0,"byteOffsets":true}
 *   {"index":"$ce-order","entries":[[5,547,"order-1",0],[8,733]]}
 *
 * An entry is its number, its position, and the stream and number of the event
 * that it shows, which may be gone; then true, if it shows that through a
 * stored link.  Gaps are left out, except that one at the end of the index has
 * a number and a position.  An index whose name the table does not keep, or
 * which has a rule, is named by its key in hexadecimal.  If the key is
 * concealed and no event tells its name, it is given as that of a retired
 * index, with "isConcealed":true.
 *
 * Correcting an index rewrites it from there on (store/index/numbering.h), so a
 * block should be applied as soon as the events have reached its last position.
 */
#ifndef STORE_MAINTENANCE_EXPORT_NUMBERING_H
#define STORE_MAINTENANCE_EXPORT_NUMBERING_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/guid.h"
#include "store/index/numbering.h"

struct import_move;

/*
 * An export has the documents as events of this stream, so that any reader of
 * exports can parse them.  The position of a block or of the end is the last
 * one that the export has covered there.
 */
#define NUMBERING_STREAM "$migration-numbering"
#define NUMBERING_HEADER "$header"
#define NUMBERING_BLOCK  "$index"
#define NUMBERING_END    "$end"

/* Leaves positions for appends. */
#define NUMBERING_MAX_POSITION (UINT64_C(3) << 46)

struct numbering_header {
	struct guid store;   /* derived from its first event */
	uint64_t end;        /* the next position */
	uint64_t events_end; /* after the last event that exists */
	uint64_t floor, irregular_end, unindexed_end; /* of the move */
	bool has_offsets;
	bool is_migrated; /* not printed */
};

/*
 * A body of transaction_read(), with a struct numbering_header.  If it fails at
 * the first or the last event, the floor is set and the header can be used.
 */
enum err numbering_read_header(struct txn *, void *header);
void numbering_print_header(struct buf *, const struct numbering_header *);
bool numbering_parse_header(struct numbering_header *, struct slice);

/* Add what the header says to a move, but for how far that has come. */
void numbering_describe(const struct numbering_header *, struct import_move *);

/* The index's name as a JSON string; its key if it has none, as above. */
void numbering_print_index(struct buf *, const struct index_key *);

/* Names a block. */
struct numbering_cursor {
	struct index_key key; /* empty: before all blocks, or after them */
	uint64_t block;
};

/* As text, which is empty for an empty key. */
void numbering_print_cursor(struct buf *, const struct numbering_cursor *);
bool numbering_parse_cursor(struct numbering_cursor *, struct slice);

/*
 * Print a block's entries below the position end; nothing if it has none, or
 * belongs to the supplement.  Returns the errors of txn.h.
 */
enum err numbering_print_block(
    struct txn *, struct buf *, const struct numbering_cursor *, uint64_t end);

/* All zero at first; the caller frees names. */
struct numbering_block {
	struct index_link links[INDEX_BLOCK];
	size_t n; /* at least 1 */
	struct buf names;
};
bool numbering_parse_block(struct numbering_block *, struct slice);

/*
 * A body of transaction_read(): print the header and about a megabyte of
 * blocks, one to a line, in the order of keys.  ERR_BEHIND: an index is being
 * built.
 */
struct numbering_page {
	struct buf *lines; /* is reset */
	uint64_t from; /* blocks that end below this position are left out */
	struct numbering_cursor after, next;
};
enum err numbering_read_page(struct txn *, void *page);

/* Blocks that wait for the events to reach them.  All zero at first. */
struct numbering_slot {
	uint64_t position; /* the block's last */
	uint64_t offset; /* where the caller keeps it; rises within an index */
};
struct numbering_queue {
	struct buf slots; /* the caller fills it before any pop, and frees it */
	size_t popped;
	bool is_sorted;
};

/* The lowest slot, if it lies below the position end; else NULL. */
const struct numbering_slot *numbering_pop(
    struct numbering_queue *, uint64_t end);

#endif
