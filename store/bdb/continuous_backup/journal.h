/*
 * journal - the write sets that a continuous backup has yet to ship.
 *
 * A store has a journal if DATA/journal exists when it is opened.  A file there
 * is named for the sequence of its first commit, and has records of
 *
 *   length 4 | checksum 4 | write set, as packed_rows.h has it
 *
 * A record is added under the write lock, before its commit.  If that never
 * happens, the number's next user begins a new file, which supersedes the rest.
 *
 * The journal must cost no append.  So it is never flushed, and a write that
 * fails is only logged.  Either can leave a gap, which a new snapshot closes.
 */
#ifndef STORE_BDB_CONTINUOUS_BACKUP_JOURNAL_H
#define STORE_BDB_CONTINUOUS_BACKUP_JOURNAL_H

#include <stdatomic.h>
#include <stdint.h>

#include "store/bdb/txn.h"

#define JOURNAL_HEAD_SIZE 8

/* Shared by all processes, and zero after a recovery. */
struct journal_end {
	uint64_t next;         /* the sequence that may continue the file */
	uint64_t file, offset; /* the write lock guards these */
	uint64_t files_begun;  /* since a name may be used again */
	_Atomic uint64_t shipped;
};

/* For env.c.  NULL: the store has none.  Closing accepts NULL inside. */
struct journal *journal_open(const char *dir);
void journal_close(struct journal **);

/* The checksum that a record with this write set has. */
uint32_t journal_checksum(struct slice rows);

/*
 * Add the marked commits among some write sets, if there is a journal.  It
 * calls event_log_flush() first, and returns only that call's errors.
 */
enum err journal_add(struct txn *, struct slice rows);

/*
 * A txn_body_f for a local write: end the current file, so that it can be
 * removed.  It fills in the struct commit_mark of the last commit.  ERR_IO.
 */
enum err journal_rotate(struct txn *, void *mark);

/* Have later commits tell all nodes that this one is shipped. */
void journal_note_shipped(struct env *, uint64_t sequence);

/* The rest take the data folder, and return 0 or an errno. */

/* The files, oldest first.  The caller frees firsts in any case. */
struct journal_files {
	uint64_t *firsts;
	size_t n;
};
int journal_list(const char *dir, struct journal_files *);

/* The caller frees it. */
char *journal_path(const char *dir, uint64_t first);

/*
 * Remove the files that have no commit after a sequence, but never the newest.
 * *bytes gets the size of those that stay.
 */
int journal_trim(const char *dir, uint64_t sequence, uint64_t *bytes);

/* Remove all of it, while nobody has the store open. */
int journal_remove(const char *dir);

#endif
