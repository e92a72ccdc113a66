/*
 * commit_mark - the number and the time of a store's last commit.
 *
 * Once a store has had a continuous backup, every write set ends with this row
 * of the table of indexes.  So all nodes agree on the numbers, and a copy of
 * the tables says which commit comes next.
 *
 *   key     NUL | 107
 *   value   the members of struct commit_mark, 8 bytes each
 *
 * Errors are those of any call on a table.
 */
#ifndef STORE_BDB_CONTINUOUS_BACKUP_COMMIT_MARK_H
#define STORE_BDB_CONTINUOUS_BACKUP_COMMIT_MARK_H

#include <stdint.h>

#include "store/bdb/txn.h"

#define COMMIT_MARK_SIZE 40

struct commit_mark {
	uint64_t sequence; /* from 1 on; 0: commits are not numbered */
	/* In ticks.  They also tell diverged copies of a store apart. */
	int64_t time, previous_time;
	uint64_t position; /* of the next event */
	uint64_t shipped;  /* a sequence up to which nobody needs the journal */
};

void commit_mark_encode(
    unsigned char out[COMMIT_MARK_SIZE], const struct commit_mark *);
struct commit_mark commit_mark_decode(
    const unsigned char raw[COMMIT_MARK_SIZE]);

bool commit_mark_follows(
    const struct commit_mark *, const struct commit_mark *previous);

/* A txn_body_f.  Only a write is sure to get a committed one. */
enum err commit_mark_get(struct txn *, void *mark);

/* A txn_body_f: make this write a numbered commit, even if it has no rows. */
enum err commit_mark_touch(struct txn *, void *unused);

/* A txn_body_f: give the next number to this write, if commits are numbered. */
enum err commit_mark_advance(struct txn *, void *unused);

/*
 * Consume the first commit of some write sets.  False: they have no whole one.
 */
struct marked_commit {
	struct commit_mark mark;
	struct slice rows; /* borrowed; the mark's is the last */
};
bool commit_mark_next(struct slice *rest, struct marked_commit *);

#endif
