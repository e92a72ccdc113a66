/*
 * indexes - which events are in each index, in blocks.
 *
 *   key     kind 1 | length 1 | name | block v
 *   value   for each entry: position v | stream id v | number v
 *
 * with v as varint.h says.  A name of more than INDEX_NAME_MAX bytes is stored
 * as the first 16 bytes of its SHA-256, with 255 for its length, so that an
 * event type or id may be as long as it likes.  Entry n is in block n / 64; of
 * an entry's position only the difference from the previous one is written.
 * Blocks are full but for the last, which grows in place: so an append changes
 * one row of each of its indexes, and most entries cost 4 to 6 bytes.
 *
 * Tags and correlation ids come from events, and a purge cannot remove them
 * from the pages of this table.  So a short one is *concealed*: it is stored as
 * its digest too, with 254 for its length.  Write sets have the name in plain,
 * as release 0.4 stores it.  If the writer does not know the name, they have
 * NUL | 124 and the stored key, which that release keeps but never reads.
 *
 * After a move (move.h) or an erasure a number may have no entry.  Such a gap
 * has the stream id 0, and may repeat the position before it.  After a block
 * that ends with a gap, blocks that would hold nothing else need not be stored.
 *
 * The table came after layout 2: see backfill.h.  Its backfill position is that
 * of the default rules.  Under another rule (index_rule.h) the keys begin with
 *
 *   128 + kind 1 | rule 8
 *
 * in place of the kind, and the rule's own backfill position has NUL and that
 * as its key.  The supplement (store/index/entry.h) has NUL and 255 there:
 * versions that know nothing of it do not look at keys that begin with a NUL.
 * It came together with tags, and shares the backfill position of their default
 * rule, NUL | kind.
 *
 * The row NUL | 126 has the table's revision v: see retired.h.  The row
 * NUL | 125 is that of time_runs.h.
 */
#ifndef STORE_BDB_TABLES_INDEXES_H
#define STORE_BDB_TABLES_INDEXES_H

#include <stdint.h>

#include "lib/varint.h"
#include "store/bdb/txn.h"
#include "store/events/index_rule.h"

#define INDEX_BLOCK       64 /* entries */
#define INDEX_BLOCK_BYTES (INDEX_BLOCK * 3 * VARINT_MOST)
#define INDEX_NAME_MAX    31
#define INDEX_PREFIX_MAX  9 /* bytes of a key before the length */

/* The supplement is kept as a rule of $et-, for which none can be set. */
#define INDEX_SUPPLEMENT_KIND INDEX_TYPE
#define INDEX_SUPPLEMENT_ID   1

#define INDEX_KEY_MAX     (INDEX_PREFIX_MAX + 1 + INDEX_NAME_MAX)
#define INDEX_ROW_KEY_MAX (2 + INDEX_KEY_MAX + VARINT_MOST)

struct index_key {
	unsigned char raw[INDEX_KEY_MAX]; /* as it is stored */
	size_t n;
	char name[INDEX_NAME_MAX]; /* what raw conceals */
	unsigned char name_len;    /* 0: nothing, or it is not known */
};

struct index_entry {
	uint64_t position;
	uint64_t stream_id;
	int64_t number;
};

struct index_block {
	uint64_t number;
	unsigned int n; /* entries */
	uint64_t last;  /* position of the newest, if there is one */
	size_t len;     /* bytes */
	unsigned char raw[INDEX_BLOCK_BYTES];
};

static inline bool
index_entry_is_gap(const struct index_entry *entry)
{
	return entry->stream_id == 0;
}

void index_key_make(struct index_key *, const struct index_name *);

/* Make it the key of the index that has the same name under another rule. */
void index_key_set_rule(struct index_key *, const struct index_rule *);

/* As slice_order(). */
static inline int
index_key_order(const struct index_key *a, const struct index_key *b)
{
	return slice_order(slice(a->raw, a->n), slice(b->raw, b->n));
}

/* False: the key is damaged, or a later version has written it. */
bool tbl_indexes_key_has_kind(const struct index_key *);

/* Whether index_key_make() could have made it. */
bool tbl_indexes_key_is_valid(const struct index_key *);

/* Whether the index is one of this rule, and so of its kind. */
bool tbl_indexes_key_has_rule(
    const struct index_key *, const struct index_rule *);

/* What the index is of, which points into the key.  False: it is not known. */
bool tbl_indexes_key_name(const struct index_key *, struct slice *name);

/* Empty it and give it a number.  It keeps its last position, for gaps. */
void index_block_begin(struct index_block *, uint64_t number);

/* Add gaps until it has n entries. */
void index_block_pad(struct index_block *, unsigned int n);

/* The block is not full, and the entry comes after its last one. */
void index_block_add(struct index_block *, const struct index_entry *);

/* Its n entries. */
void index_block_read(
    const struct index_block *, struct index_entry out[INDEX_BLOCK]);

/*
 * The newest block of an index, or the one with this number.
 * ERR_NO_EVENT: there is none.  ERR_UNAVAILABLE: nor is the table. ERR_CORRUPT.
 */
enum err tbl_indexes_last(
    struct txn *, const struct index_key *, struct index_block *);
enum err tbl_indexes_get(struct txn *, const struct index_key *,
    uint64_t number, struct index_block *);

enum err tbl_indexes_put(
    struct txn *, const struct index_key *, const struct index_block *);
enum err tbl_indexes_delete(
    struct txn *, const struct index_key *, uint64_t number);

/* A rule's backfill position: see backfill.h. */
enum err tbl_indexes_get_backfill(
    struct txn *, const struct index_rule *, uint64_t *position);
enum err tbl_indexes_put_backfill(
    struct txn *, const struct index_rule *, uint64_t position);

/*
 * Go to the next index of a rule, in the order of keys; from one without length
 * to the first.  ERR_NO_EVENT: there are no more.
 */
enum err tbl_indexes_next(
    struct txn *, const struct index_rule *, struct index_key *);

/*
 * Walk the blocks of all indexes in the order of keys, starting after that of
 * key and number; all if key is empty, and from its first block if number is
 * UINT64_MAX.  What is returned other than ERR_OK ends the walk and is
 * returned.  ERR_CORRUPT: a row is damaged.
 */
typedef enum err tbl_indexes_each_f(
    void *arg, const struct index_key *, const struct index_block *);
struct tbl_indexes_walk {
	struct index_key key;
	uint64_t number;
	tbl_indexes_each_f *each;
	void *arg;
};
enum err tbl_indexes_each(struct txn *, const struct tbl_indexes_walk *);

#endif
