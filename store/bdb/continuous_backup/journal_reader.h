/*
 * journal_reader - the committed write sets in a journal, in order.
 *
 * A record counts only once the next one, or the store's mark, names its time.
 * Until then it may be that of a transaction that was aborted.
 */
#ifndef STORE_BDB_CONTINUOUS_BACKUP_JOURNAL_READER_H
#define STORE_BDB_CONTINUOUS_BACKUP_JOURNAL_READER_H

#include "store/bdb/continuous_backup/commit_mark.h"

struct journal_reader {
	const char *dir;         /* the data folder */
	size_t enough_bytes;     /* for one call */
	struct commit_mark last; /* in and out: it reads what follows this */

	/* Private, and zero at first: where a sequence's record ends. */
	uint64_t sequence, file, offset;
};

/*
 * Add at least one commit to the buf, and none beyond end, which is a later
 * commit than last.  ERR_NO_EVENT: the journal lacks the next one.
 * ERR_WRONG_VERSION: the next one does not follow last.  ERR_NO_MEMORY, ERR_IO.
 */
enum err journal_read(
    struct journal_reader *, const struct commit_mark *end, struct buf *);

#endif
