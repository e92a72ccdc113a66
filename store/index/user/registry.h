/*
 * registry - the user-defined indexes that a store has.
 *
 * They follow from the events of $all-indexes, which are KurrentDB's.  So a
 * move, a backup and an export bring them along.  An index is identified by the
 * event that created it: a new one with an old name has other rows.
 *
 * That event has its "rights", unless they are $admins.  Neither KurrentDB nor
 * release 0.5 records an owner, and their indexes read everything.
 */
#ifndef STORE_INDEX_USER_REGISTRY_H
#define STORE_INDEX_USER_REGISTRY_H

#include <stdatomic.h>

#include "lib/guid.h"
#include "store/bdb/tables/index_progress.h"
#include "store/index/user/definition.h"

/* The types of those events. */
#define USER_INDEX_CREATED "$IndexCreated"
#define USER_INDEX_STARTED "$IndexStarted"
#define USER_INDEX_STOPPED "$IndexStopped"
#define USER_INDEX_DELETED "$IndexDeleted"

#define USER_INDEXES_MAX 200 /* any further ones are ignored */

/*
 * A built-in index that is kept like a compiled one: it lists the events that
 * have each key in their $tags.  The table has only digests of tags, so this is
 * how a search learns the keys.  It is filled once a store has such a tag.
 */
extern const struct user_index tag_key_index;

/* Shared between threads, and never changed. */
struct user_indexes {
	struct user_index all[USER_INDEXES_MAX]; /* the oldest first */
	size_t n;
	int64_t version; /* of the stream */

	/* Private. */
	atomic_uint references;
	int64_t first;
	struct guid newest;
};

/*
 * Those that a transaction sees.  They can outlive it; release them whatever is
 * returned.  ERR_CORRUPT, ERR_NO_MEMORY, and the errors of txn.h.
 */
enum err user_indexes_get(struct txn *, struct user_indexes **);

/* Accepts NULL inside. */
void user_indexes_release(struct user_indexes **);

/* NULL: there is none.  Only the second finds tag_key_index. */
const struct user_index *user_indexes_find(
    const struct user_indexes *, struct slice name);
const struct user_index *user_indexes_find_id(
    const struct user_indexes *, uint64_t id);

/* The indexes with their progress.  It starts as all zero. */
struct user_index_state {
	struct user_indexes *indexes; /* the caller releases them */
	struct index_progress progress;
	uint64_t end; /* of $all */
};

/* A txn_body_f, which replaces an earlier state.  Fails as above. */
enum err user_index_state_read(struct txn *, void *state);

#endif
