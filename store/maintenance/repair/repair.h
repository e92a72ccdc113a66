/*
 * repair - a sound store from whatever can still be read of a damaged one.
 *
 *   source.h    reads a folder, however damaged, and changes nothing in it
 *   gather.h    collects the events by position, from the store and backups
 *   rebuild.h   makes tables for them, with what the old ones still tell
 *   install.h   sets the old files aside, once the new store is verified
 *
 * All work is done in DATA/repairing, so it can be interrupted at any moment.
 * A dry run does all but the last step, and so reports just what a repair does.
 */
#ifndef STORE_MAINTENANCE_REPAIR_REPAIR_H
#define STORE_MAINTENANCE_REPAIR_REPAIR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/files/aside_folder.h"
#include "store/maintenance/repair/report.h"

#define REPAIR_WHY_SIZE 1500

struct conf;

enum repair_outcome {
	REPAIR_NEEDLESS, /* the store is sound */
	REPAIR_TRIED,    /* it is a dry run, or would give something up */
	REPAIR_DONE,
	REPAIR_FINISHED /* only an earlier one was left to install */
};

struct repair {
	const struct conf *conf; /* the data folder, and its own backups */
	char *const *backups;    /* more of them: folders or URLs, then NULL */
	const char *key_file;    /* of continuous ones; NULL: none */
	bool is_dry_run, is_forced;

	/* The work counts from 0 to all for each of several kinds. */
	void (*on_progress)(
	    void *arg, const char *what, uint64_t done, uint64_t all);
	void *arg;

	/* What came of it. */
	enum repair_outcome outcome;
	struct repair_report report; /* the caller frees it in any case */
	uint64_t events, streams;    /* in the new store, without stand-ins */
	char aside[SET_ASIDE_NAME_SIZE]; /* that has the old files */
	char why[REPAIR_WHY_SIZE];       /* after an error, a sentence */
};

/*
 * Call it while this process has neither an open store nor other threads.
 * After an error the store is as it was, or install.h has yet to finish.
 *
 * ERR_TAKEN: a node is running.  ERR_NO_EVENT: the folder has no store, or a
 * backup that was named has nothing.  ERR_INVALID: it is not for a repair to
 * open, or such a backup is another store's.  ERR_CORRUPT: the files contradict
 * each other.  ERR_OFFLOADED, ERR_DISK_FULL, ERR_NO_MEMORY, ERR_IO, and the
 * errors of a bucket.
 */
enum err repair_run(struct repair *);

/* For the files of this folder: fill in why, unless it is, and return e. */
enum err repair_fail(struct repair *, enum err e, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

/* The same for an errno, of which 0 is ERR_OK. */
enum err repair_fail_file(struct repair *, const char *path, int error);

#endif
