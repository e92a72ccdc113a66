/*
 * move_state - how far a node is with moving in from KurrentDB's data folder.
 *
 * The node's data folder is the subfolder "rill" of KurrentDB's.  rill(1)
 * copies the events into a staging store that no worker knows, and the agent
 * installs that store when it is complete.  They signal each other with empty
 * files in DATA/moving, so either may be killed at any moment.  DATA/move.json
 * describes KurrentDB's log, and stays after the move.
 *
 * What returns an int returns 0 or an errno.
 */
#ifndef STORE_PROCESS_MOVE_STATE_H
#define STORE_PROCESS_MOVE_STATE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/guid.h"

#define MOVE_DATA_FOLDER "rill"
#define MOVE_STAGING     DATA_MOVE_FOLDER "/store"

enum move_flag {
	MOVE_AHEAD,   /* only `migrate --ahead` has filled the staging store */
	MOVE_UNREADY, /* the node has not served since it learned of a move */
	MOVE_PENDING, /* it has a log, and no store was installed yet */
	MOVE_CHOSEN,  /* from the agent: that log is the cluster's source */
	MOVE_STAGED   /* from rill: the staging store is complete and closed */
};

bool move_state_has(const char *dir, enum move_flag);

/* Returns when the change is on the disk. */
int move_state_set(const char *dir, enum move_flag, bool is_set);

/* KurrentDB's log, as it was when the move began. */
struct move_record {
	uint64_t end;
	/* Only a cluster looks these two up; otherwise they are zero. */
	uint64_t epochs;     /* the number of the last one, plus 1 */
	struct guid lineage; /* the id of the first one */
	json_t *fingerprint; /* see log_fingerprint.h; the owner releases it */
};

/* ENOENT: the folder has none.  EBADMSG: it is damaged. */
int move_state_read(const char *dir, struct move_record *);
int move_state_write(const char *dir, const struct move_record *);

/*
 * The record as JSON, for a backup; the caller releases it.  NULL: the folder
 * has none.  An unreadable one gives {}, which still says that there was a
 * move.
 */
json_t *move_state_export(const char *dir);
int move_state_import(const char *dir, const json_t *record);

/*
 * KurrentDB's folder, which the caller frees.  NULL: it has no chunks, or the
 * data folder was set aside under another name.  Links in dir, an absolute
 * path, are not resolved: the subfolder may be a link to another disk.
 */
char *move_state_source(const char *dir);

#endif
