/*
 * aside_folder - the subfolders of DATA/set-aside.  Each has a store, a Raft
 * log, segments that the store does not know, or an export of some events.
 *
 * What returns an int returns 0 or an errno.
 */
#ifndef LIB_FILES_ASIDE_FOLDER_H
#define LIB_FILES_ASIDE_FOLDER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/files/data_folder.h"

/* In each subfolder, beside the tables if it has any. */
#define SET_ASIDE_REASON   "reason"
#define SET_ASIDE_RAFT_LOG "raft-log"
#define SET_ASIDE_EVENTS   DATA_IN_DOUBT_PREFIX DATA_IN_DOUBT_SUFFIX

/* How the name of a subfolder starts while the agent is filling it. */
#define SET_ASIDE_PENDING "pending-"

/* How it starts afterwards, for strftime(3), in UTC. */
#define SET_ASIDE_TIME "%Y%m%dT%H%M%SZ"

#define SET_ASIDE_NAME_SIZE 48
#define SET_ASIDE_MAX_NAMES 32

/* Whether a path in DATA/set-aside is such a subfolder. */
bool aside_folder_is_store(const char *subfolder);

/* A name that DATA/set-aside, which is the parent, does not have yet. */
void aside_folder_choose_name(
    const char *parent, char name[SET_ASIDE_NAME_SIZE]);

/* Make an empty subfolder.  The caller frees its path, also after an error. */
int aside_folder_make(const char *data, const char *reason, char **folder);

/* What a node has set aside.  Starts as {0}. */
struct aside_list {
	unsigned int count;
	size_t nnames; /* at most count */
	char names[SET_ASIDE_MAX_NAMES][SET_ASIDE_NAME_SIZE]; /* sorted */
};

/* Fill it in for a data folder.  One that cannot be read has none. */
void aside_folder_list(const char *data, struct aside_list *);

/* The same, for who needs only the count. */
unsigned int aside_folder_count(const char *data);

/*
 * Count one more.  Its name is left out if it is too long or not printable
 * ASCII; a full list keeps the names that come first.
 */
void aside_folder_add_name(struct aside_list *, const char *name);

/*
 * Remove a subfolder.  Until it has no data left, it counts as set aside.
 * ENOTDIR: it is a link, or its Raft log is.  ENOTEMPTY: something stays.
 */
int aside_folder_remove(const char *subfolder);

/*
 * Remove all that were set aside before this time, in ticks, and log each with
 * its outcome.  Both the time in its name, if there is one, and that of its
 * reason must be earlier.  One that is still being filled stays.
 */
void aside_folder_remove_before(const char *data, int64_t ticks);

#endif
