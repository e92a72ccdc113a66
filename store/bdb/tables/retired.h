/*
 * retired - the calls of indexes.c for concealed keys, and for entries that go.
 *
 * The index of a short tag or correlation id whose events are all gone is
 * retired: it is stored like one with a long name, and has only gaps.  Readers
 * do not find it.  Its next entry brings it back under its concealed key.
 */
#ifndef STORE_BDB_TABLES_RETIRED_H
#define STORE_BDB_TABLES_RETIRED_H

#include <stdbool.h>
#include <stdint.h>

#include "store/bdb/tables/indexes.h"

/* Read a key from outside, plain or concealed.  False: it is not valid. */
bool tbl_indexes_key_parse(struct index_key *, struct slice raw);

/* The key with its name in plain if that is known, written to out. */
struct slice tbl_indexes_key_reveal(
    const struct index_key *, unsigned char out[INDEX_KEY_MAX]);

enum index_kind tbl_indexes_key_kind(const struct index_key *);
bool tbl_indexes_key_is_concealed(const struct index_key *);

/* Whether it conceals a name that is not known: see store/index/key_name.h. */
bool tbl_indexes_key_lacks_name(const struct index_key *);

/* The key under which a row of a write set is stored: in out, or the same. */
struct slice tbl_indexes_stored_key(
    struct slice key, unsigned char out[INDEX_ROW_KEY_MAX]);

/*
 * Delete the row with that stored key.  The first block of a concealed index
 * takes all others with it: a node has more of them than its master if it ran
 * release 0.4 while the index was retired before.
 */
enum err tbl_indexes_apply_delete(struct txn *, struct slice key);

/* The key that it has when retired.  False: it is not a concealed one. */
bool tbl_indexes_key_retired(const struct index_key *, struct index_key *out);

/* The other way round, without the name.  False: it is not a retired one. */
bool tbl_indexes_key_revive(struct index_key *);

/*
 * Retire an index, or bring it back.  Only its first and last block may be
 * stored.  The new key gets as many gaps as the old one had numbers.
 * ERR_NO_EVENT: there is no such index.
 */
enum err tbl_indexes_rename(
    struct txn *, const struct index_key *from, const struct index_key *to);

/*
 * Turn all entries of a block into gaps, and delete it if the one before ends
 * with a gap.  It must not be the last of its index.  ERR_CORRUPT.
 */
enum err tbl_indexes_drop(
    struct txn *, const struct index_key *, uint64_t number);

/*
 * The revision counts the transactions that have removed entries.  They need
 * not move the next position, so whoever remembers blocks must watch both.
 * While it is 0, no index has been retired.  ERR_UNAVAILABLE: the table is not
 * there.  ERR_CORRUPT.
 */
enum err tbl_indexes_get_revision(struct txn *, uint64_t *revision);
enum err tbl_indexes_revise(struct txn *);

#endif
