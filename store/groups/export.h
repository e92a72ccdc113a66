/*
 * export - a consumer group as a line of JSON, for export and import.
 *
 * It follows the events that it is about:
 *
 *   {"group":"billing","stream":"order-42","settings":{...},"next":"17",
 *    "unanswered":["12","15"]}
 *
 * next is the first event that was never delivered, and is not there if that is
 * yet to come; unanswered are those that were, and that nobody has
 * acknowledged.  Of a stream they are numbers.  Of an index or $all, whose
 * places may be others in another store, they are events, such as
 * "17@order-42".  If such an event cannot be read, next is an earlier one, or
 * "start".  A paused group also has "paused":true.
 */
#ifndef STORE_GROUPS_EXPORT_H
#define STORE_GROUPS_EXPORT_H

#include <stdbool.h>

#include "lib/err.h"
#include "lib/slice.h"
#include "store/bdb/tables/groups.h"

struct buf;
struct txn;

/*
 * Print the line of the next group behind *key, of which n is 0 at first, with
 * its end.  stream is empty, or the only one whose groups are wanted.
 * ERR_NO_EVENT: there is none.  ERR_BEHIND: an index is not complete.
 */
enum err group_export_next(
    struct txn *, struct slice stream, struct group_key *, struct buf *);

/* The same for the group of this key. */
enum err group_export_one(struct txn *, const struct group_key *, struct buf *);

/* Whether a line is about a group. */
bool group_export_is_line(struct slice line);

/*
 * Add a line to what there is of a group, which is nothing at first: exports of
 * older versions break lines within an acl.  False: the next line is a part of
 * it too.
 */
bool group_export_add_line(struct buf *group, struct slice line);

/*
 * Make the group of a line, in a transaction that has the write lock.
 * ERR_TAKEN: it is there already.  ERR_INVALID: the line cannot be understood.
 * ERR_NO_EVENT: an event that it names is not there.  ERR_BEHIND.
 */
enum err group_import(struct txn *, struct slice line);

/*
 * The same for a migration, which replaces a group that an earlier one made, as
 * long as nobody has used or changed it.  No event is written.
 */
enum err group_migrate_line(struct txn *, struct slice line);

/* Likewise, for a group that is known by its settings and one place. */
struct migrated_group {
	struct group_key key;
	struct group_settings settings;
	int64_t next;
	bool has_progress; /* next follows a checkpoint, and is not its start */
};
enum err group_migrate(struct txn *, const struct migrated_group *);

/* Remove all groups that a migration would replace.  No event is written. */
enum err group_remove_migrated(struct txn *);

#endif
