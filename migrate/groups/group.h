/*
 * group - a consumer group of Event Store or KurrentDB, while it is migrated.
 */
#ifndef MIGRATE_GROUPS_GROUP_H
#define MIGRATE_GROUPS_GROUP_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/logging/log.h"
#include "store/groups/export.h"
#include "store/process/transaction.h"

struct migrate_context;
struct json_t;

struct migrate_group {
	const struct migrate_context *context;
	const char *stream, *name;
	char title[2 * LOG_QUOTE_SIZE + 20]; /* "group NAME of STREAM" */
	bool is_on_all;

	struct json_t *info;          /* see list.h */
	struct migrated_group wanted; /* what it is to be here */
	char note[400]; /* why messages may come again; or empty */

	/* The group of that name in this store. */
	bool exists;
	bool is_in_use;         /* used, changed or created here */
	int64_t place;          /* the first that is not done */
	bool has_same_settings; /* as the wanted one */
};

/* Give it its names, which it borrows.  False: no group here can have them. */
bool migrate_group_name(
    struct migrate_group *, const char *stream, const char *name);

/* Fill in what this store has. */
enum err migrate_group_look_up(struct migrate_group *);

/* A read or a write transaction that waits for the group's index. */
enum err migrate_group_read(
    const struct migrate_group *, transaction_f *, void *arg);
enum err migrate_group_write(
    const struct migrate_group *, transaction_f *, void *arg);

#endif
