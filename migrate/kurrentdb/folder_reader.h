/*
 * folder_reader - the events of a KurrentDB data folder, in the order and with
 * the positions of its $all, including those that $all hides.
 *
 * Most prepares are committed as they are written.  Those of an explicit
 * transaction become events at its commit record: a second cursor then goes
 * back for them, so open transactions take no memory.
 */
#ifndef MIGRATE_KURRENTDB_FOLDER_READER_H
#define MIGRATE_KURRENTDB_FOLDER_READER_H

#include <stdbool.h>
#include <stdint.h>

#include "migrate/kurrentdb/event_page.h"
#include "migrate/kurrentdb/folder.h"

struct folder_reader;

/*
 * Start with the first event that is not before a position.  With "verifies",
 * reading enters a chunk only once its checksum has matched.  The folder and
 * the error must outlive the reader.
 */
struct folder_reader *folder_reader_new(const struct folder *,
    struct log_position from, bool verifies, struct folder_error *);
void folder_reader_free(struct folder_reader **);

/* What a caller may know.  Give it before the first page. */
struct folder_hints {
	bool is_checked;   /* the start was a record's, in a verified chunk */
	bool is_before_20; /* the last epoch before the start */
	bool skips_flags;  /* applications' events that have data need none */
};
void folder_reader_hint(struct folder_reader *, struct folder_hints);

/*
 * The next page, which the caller frees; an empty one is the end.  After a
 * failure the page is empty, and the reader can only be freed.
 */
bool folder_reader_next(struct folder_reader *, struct event_page *);

/* Make that call fail soon.  Any thread may call this. */
void folder_reader_cancel(struct folder_reader *);

/* How many events were left out because the log ends within their append. */
uint64_t folder_reader_incomplete(const struct folder_reader *);

#endif
