/*
 * scratch_folder - where a command keeps a copy of events while it runs.
 *
 * A purge must know of every such copy, even after the command was killed.  So
 * the node's data folder has a subfolder for them.  An entry there is either
 * the copy, or a file that says where else it is.  One command at a time holds
 * the subfolder's lock, and whatever is there without a holder is removed.
 *
 * Without a node, a copy is removed by its janitor, or by the next command that
 * works in the same place.
 */
#ifndef LIB_FILES_SCRATCH_FOLDER_H
#define LIB_FILES_SCRATCH_FOLDER_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/err.h"

#define SCRATCH_WHY_SIZE 600

struct scratch_folder {
	const char *data;   /* the node's folder; NULL: there is no node */
	const char *parent; /* where the user wants the copy, or NULL */

	char *path;                 /* once it is made or found */
	char why[SCRATCH_WHY_SIZE]; /* a sentence, after any error */

	/* Private, and zero at first. */
	char name[24];
	bool is_claimed;
	int lock, in_use;   /* of the node, and of a folder elsewhere */
	uint64_t keep_free; /* bytes that the node needs on that disk */
	pid_t janitor;
	int to_janitor;
};

/*
 * Take the node's lock, which forked children share.  A caller who is willing
 * to wait makes a scheduled drill give way.  ERR_BUSY: somebody still has it
 * after wait_ms.  ERR_IO, ERR_DISK_FULL.  After an error nothing is held.
 */
enum err scratch_folder_claim(struct scratch_folder *, int64_t wait_ms);

/*
 * Start the janitor: a child that removes the copy if this process is killed.
 * Call it after the claim, while there are no threads.
 */
void scratch_folder_guard(struct scratch_folder *);

/*
 * Make the folder, for about so many bytes.  Without a parent it is in the data
 * folder if that has room, and else in /var/tmp.  ERR_DISK_FULL, ERR_IO.
 */
enum err scratch_folder_make(struct scratch_folder *, uint64_t bytes);

/* Set the path of the folder that a child has made.  ERR_IO. */
enum err scratch_folder_find(struct scratch_folder *);

/* False: the copy is about to take space that the node needs.  Any thread. */
bool scratch_folder_has_room(const struct scratch_folder *);

/* Remove the folder, and give up the claim.  ERR_IO: something of it stays. */
enum err scratch_folder_release(struct scratch_folder *);

/*
 * Remove what killed commands have left.  ERR_OK: the node has no copy now.
 * ERR_BUSY: one is in use after wait_ms.  ERR_IO: one cannot be removed.
 */
enum err scratch_folder_sweep(
    const char *data, int64_t wait_ms, char why[SCRATCH_WHY_SIZE]);

/* Whether somebody waits for the node's lock. */
bool scratch_folder_is_wanted(const char *data);

#endif
