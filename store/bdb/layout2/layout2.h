/*
 * layout2 - reads a store of layout 2, which releases up to 0.4 wrote.
 *
 * Its tables are read without an environment, so the process may have another
 * store open meanwhile.  Nobody may write to them.
 *
 * The events were in two tables that later layouts lack:
 *
 *   events   stream id v | number v            -> an event's record
 *            stream id v | a gap's last number v -> its first number v
 *   all      position v                        -> stream id v | number v
 *
 * The rows of the others are those of a write set (write_set.h).
 */
#ifndef STORE_BDB_LAYOUT2_LAYOUT2_H
#define STORE_BDB_LAYOUT2_LAYOUT2_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"
#include "store/bdb/env_copy.h"

struct block_record;
struct counters;
struct layout2;

/* In the order in which they were created. */
enum layout2_table {
	LAYOUT2_STREAMS,
	LAYOUT2_EVENTS,
	LAYOUT2_ALL,
	LAYOUT2_EVENT_IDS,
	LAYOUT2_COUNTERS,
	LAYOUT2_INDEXES,
	LAYOUT2_GROUPS,
	LAYOUT2_TABLES
};

const char *layout2_file(enum layout2_table);

/* Whether the store in dir is older than this version's layout. */
bool layout2_is_in(const char *dir);

/*
 * Remove the empty tables that an old release creates in a newer store before
 * it refuses that.  Returns 0 or an errno.
 */
int layout2_remove_strays(const char *dir);

/*
 * Every function below may fail with ERR_NO_MEMORY, ERR_IO, or ERR_CORRUPT if
 * the store is damaged.  layout2_why() then has a sentence.
 */
struct layout2 *layout2_new(const char *dir);
const char *layout2_why(const struct layout2 *);

/* Accepts NULL inside. */
void layout2_free(struct layout2 **);

/*
 * Bring the tables up to date with the log, as the old release would at its
 * start.  The process has no environment open.  Also ERR_DISK_FULL.
 */
enum err layout2_recover(struct layout2 *, size_t cache_bytes, bool is_backup);

/* Called often, with the part of the work that is done, from 0 to 1. */
struct layout2_progress {
	void (*report)(void *arg, double done);
	void *arg;
};

/* Check that the pages of a table's file fit together. */
enum err layout2_check_pages(
    struct layout2 *, enum layout2_table, struct layout2_progress);

/*
 * Open the tables of a recovered store, for the functions below.  One that the
 * store has never had counts as empty.
 */
enum err layout2_open(struct layout2 *);

/* What env_copy_id() said of this store. */
void layout2_id(struct layout2 *, char id[ENV_ID_SIZE]);

const struct counters *layout2_counters(const struct layout2 *);

/* The size of a table's file. */
uint64_t layout2_bytes(const struct layout2 *, enum layout2_table);

/* About which part of a table, from 0 to 1, lies before a key. */
double layout2_fraction(struct layout2 *, enum layout2_table, struct slice key);

/*
 * Go to the first row after a key; with an empty one, to the first of all.  Of
 * an event's record only the first bytes are read, more than a gap's row has.
 * The row is valid until the next call for that table.  ERR_NO_EVENT: there is
 * none.
 */
struct layout2_row {
	enum layout2_table table; /* set by the caller */
	struct slice key, value;
};
enum err layout2_seek(struct layout2 *, struct layout2_row *, struct slice key);
enum err layout2_next(struct layout2 *, struct layout2_row *);

/* The event of a row of LAYOUT2_ALL; valid until the next call. */
enum err layout2_read_event(
    struct layout2 *, const struct layout2_row *, struct block_record *);

/* Record what is wrong with the store.  Returns ERR_CORRUPT. */
enum err layout2_blame(struct layout2 *, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

#endif
