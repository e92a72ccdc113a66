/*
 * source - a folder with a store's files, which a repair reads.
 *
 * It is the damaged store itself, a backup, or any other copy.  Its files stay
 * as they are: the tables are recovered in a scratch folder, by a child process
 * that may well crash.  If that fails, or the log has a hole, they are read as
 * they lie, and the latest events come from the log itself.
 *
 * Every error comes with a sentence in the repair's why.
 */
#ifndef STORE_MAINTENANCE_REPAIR_SOURCE_H
#define STORE_MAINTENANCE_REPAIR_SOURCE_H

#include "store/bdb/salvage/table_salvage.h"
#include "store/bdb/tables/counters.h"
#include "store/maintenance/continuous_backup/repository.h"
#include "store/maintenance/repair/repair.h"

struct fetcher;

/* Lets this process read the offloaded events of one folder. */
struct bucket_access {
	struct repository repository;
	struct fetcher *fetcher;
};

/* If that fails, or the node has no bucket, reads fail with ERR_OFFLOADED. */
void bucket_access_start(
    struct bucket_access *, const struct repair *, const char *dir);
void bucket_access_stop(struct bucket_access *);

struct repair_source {
	const char *name; /* as the operator knows it; borrowed */
	char *dir, *scratch;
	bool is_own; /* its files are the node's, or were made for this */
	bool has_whole_log;
	bool is_recovered[TABLES];
	struct table_salvage *tables[TABLES];
	struct counters counters; /* all zero: they cannot be read */
	uint64_t skipped;
	struct buf taken; /* each position_range that was gathered from it */
};

/*
 * Open the damaged store, while this process has no other threads.  Close it
 * in any case.  *is_sound: it has passed `verify`, and is not read any further.
 */
enum err repair_source_open_own(
    struct repair_source *, struct repair *, bool *is_sound);

/*
 * The same for a backup, which has a number that no other has.  A continuous
 * one is restored first.  ERR_NO_EVENT: it has nothing.  ERR_INVALID: it is of
 * layout 2.  The errors of point_in_time_restore().
 */
enum err repair_source_open_backup(
    struct repair_source *, struct repair *, const char *name, size_t number);

void repair_source_close(struct repair_source *);

/* Whether a table has all its rows, and those of the log's end. */
static inline bool
repair_source_trusts(const struct repair_source *s, enum table t)
{
	return s->is_recovered[t] && table_salvage_is_whole(s->tables[t]);
}

/* A stream's old record.  ERR_NO_STREAM: it cannot be read.  ERR_NO_MEMORY. */
struct stream_record;
enum err repair_source_stream(
    const struct repair_source *, struct slice name, struct stream_record *);

/*
 * Whether the tables know another copy's event, by its place and its id.
 * ERR_INVALID: they know that it never was here.  ERR_NO_EVENT: they cannot
 * tell.  ERR_NO_MEMORY.
 */
struct block_record;
struct event;
enum err repair_source_confirm(const struct repair_source *,
    const struct block_record *, const struct event *);

/* Whether a table has a row with this key. */
bool repair_source_has_row(
    const struct repair_source *, enum table, struct slice key);

/*
 * Give a file a second name in another folder, or else copy it.  Returns 0, or
 * errno.
 */
int repair_source_share(
    const struct repair_source *, const char *name, const char *to);

#endif
