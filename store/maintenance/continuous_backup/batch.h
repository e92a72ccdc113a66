/*
 * batch - the commits that were shipped together.
 *
 *   chain 8 | the mark of its last commit | write sets, as in the journal
 *
 * A timeline's batches are numbered without gaps, and each is written only if
 * its number is free.  That is all the fencing there is: a deposed master has
 * nothing but committed rows to ship, and whoever loses reads the winner's.
 *
 * A *chain* is a run of commits without a gap.  It begins with a batch that has
 * none, and is named for that one's sequence.  It needs a snapshot of its own.
 *
 * Keys count down, since S3 lists only in ascending order.
 */
#ifndef STORE_MAINTENANCE_CONTINUOUS_BACKUP_BATCH_H
#define STORE_MAINTENANCE_CONTINUOUS_BACKUP_BATCH_H

#include "store/bdb/continuous_backup/commit_mark.h"
#include "store/maintenance/continuous_backup/repository.h"

#define BATCH_PREFIX    "commits/"
#define BATCH_HEAD_SIZE (8 + COMMIT_MARK_SIZE)
#define BATCH_MAX_BYTES ((size_t)INT32_MAX)

struct batch {
	uint64_t timeline; /* its id */
	uint64_t number;   /* from 1 on */
	uint64_t chain;
	struct commit_mark last;
};

void batch_key(
    char key[REPOSITORY_KEY_SIZE], uint64_t timeline, uint64_t number);

/* Set timeline and number.  False: it is not the key of a batch. */
bool batch_parse_key(const char *key, struct batch *);

/*
 * The buf has room for the head, which is filled in, and then the write sets.
 * ERR_TAKEN: the number is not free.
 */
enum err batch_put(struct repository *, const struct batch *, struct buf *);

/*
 * Read the one with this timeline and number, into a buf unless that is NULL.
 * ERR_CORRUPT: it is missing or damaged.
 */
enum err batch_get(struct repository *, struct batch *, struct buf *);

/* Read a timeline's newest.  If it has none, the number is 0. */
enum err batch_get_newest(
    struct repository *, uint64_t timeline, struct batch *);

/* The same, but a damaged one gets the head of the newest that is whole. */
enum err batch_get_newest_whole(
    struct repository *, uint64_t timeline, struct batch *);

/*
 * Replace a timeline's newest by its first that reaches a sequence, if any
 * does.  Old ones that are gone are no error.
 */
enum err batch_find(struct repository *, uint64_t sequence, struct batch *);

/*
 * It gets a batch and its write sets, which are borrowed.  NULL stands for some
 * that are missing or damaged, and bucket.why then names the first.  False:
 * stop.
 */
typedef bool batch_visit_f(void *arg, const struct batch *, struct slice);

/* Visit a timeline's batches up to the newest, in order, on any thread. */
struct batch_walk {
	uint64_t timeline;
	uint64_t after; /* the number of one that was written */
	batch_visit_f *visit;
	void *arg;
};
enum err batch_walk(struct repository *, const struct batch_walk *);

#endif
