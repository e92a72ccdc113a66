/*
 * user_keys - the calls of indexes.c for the keys of user-defined indexes.
 *
 * They look like those of long tags, under a rule with an even id.  The ids of
 * tag rules are odd.  Release 0.4 takes them for a rule that has been replaced.
 */
#ifndef STORE_BDB_TABLES_USER_KEYS_H
#define STORE_BDB_TABLES_USER_KEYS_H

#include "store/bdb/tables/indexes.h"

#define INDEX_DIGEST_SIZE 16

void index_key_make_user(struct index_key *, uint64_t id,
    const unsigned char digest[INDEX_DIGEST_SIZE]);

/* 0: it is the key of another kind of index. */
uint64_t index_key_user_id(const struct index_key *);

#endif
