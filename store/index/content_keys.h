/*
 * content_keys - the indexes that an event's data and metadata put it in, found
 * before its transaction.
 *
 * Finding tags and correlation ids means parsing JSON and hashing.  The thread
 * that submits an append does that, by the rules that the writer last had, so
 * that it takes none of the writer's time.  If the rules have changed since, or
 * an event has no such keys, the writer finds them itself.
 */
#ifndef STORE_INDEX_CONTENT_KEYS_H
#define STORE_INDEX_CONTENT_KEYS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/buf.h"
#include "store/bdb/tables/indexes.h"

struct append;
struct index_rules;

/* Of an event that is within the limit on tags. */
struct content_keys {
	uint64_t generation; /* of the rules; never 0 */
	bool needs_flag;     /* see index_entry_needs_flag() */
	size_t n;
	struct index_key keys[];
};

/* The rules that one writer shares with other threads. */
struct content_rules;

struct content_rules *content_rules_new(void);

/* Accepts NULL inside. */
void content_rules_free(struct content_rules **);

/*
 * For the writer: share a copy of these rules.  Returns their generation, which
 * stays the same for as long as they do.
 */
uint64_t content_rules_share(
    struct content_rules *, const struct index_rules *);

/*
 * For any thread: find the keys of the events in a list of appends, and put
 * them in an empty buf, which stays empty if memory runs out.  Events get none
 * if they are links or of a system stream, or if their keys would take much
 * more memory than they do.
 */
void content_keys_find(
    struct content_rules *, const struct append *, struct buf *);

/* Let the events point into that buf, or into a copy that is aligned alike. */
void content_keys_attach(struct append *, struct slice found);
void content_keys_detach(struct append *);

#endif
