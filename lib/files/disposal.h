/*
 * disposal - the one way to remove, shorten or replace a file with events.
 *
 * Such a file goes only when a record says that it was replaced or given up.
 * "Nothing names it" is no record, since whatever should name it may be old.
 * So each call takes a *permit*, which names the record.  A permit holds only
 * for some kinds of file, or in some folders.  A record that is a file is
 * looked up here; one in a table or a log is the caller's to read.
 *
 * All functions return 0 or an errno.  EPERM: the permit does not cover a file;
 * that is logged, and the file stays.  For the objects of a continuous backup,
 * see store/maintenance/continuous_backup/lineage.h.
 */
#ifndef LIB_FILES_DISPOSAL_H
#define LIB_FILES_DISPOSAL_H

#include "lib/files/files.h"

enum permit {
	PERMIT_NONE, /* for a file that holds no events */

	/* The store has these events in other files. */
	PERMIT_REPLACED,     /* by a row of the table of segments */
	PERMIT_UNINSTALLED,  /* a new segment, which is still marked pending */
	PERMIT_REWRITTEN,    /* the file that takes its name has them */
	PERMIT_CHECKPOINTED, /* a log file before the last checkpoint */
	PERMIT_EMPTY,        /* a table without rows */
	PERMIT_JOURNAL,      /* it only repeats the store's commits */

	/* Raft's log. */
	PERMIT_APPLIED,     /* the tables, or the leader's, have its entries */
	PERMIT_UNCOMMITTED, /* a torn write, or what a leader overwrites */
	PERMIT_SETTLED,     /* events in doubt, which the tables have */

	/* Another store takes the place of this one. */
	PERMIT_COPIED,    /* a complete copy of the master's is staged */
	PERMIT_VOUCHED,   /* the master has checked all of its own */
	PERMIT_COVERED,   /* that copy is in place, and lacks no segment */
	PERMIT_CONVERTED, /* its conversion has been verified */

	/* These are being copied from an original, which stays. */
	PERMIT_STAGED,       /* in a folder that Rill makes for such work */
	PERMIT_INSTALLING,   /* segments that came with a member's copy */
	PERMIT_RESTORING,    /* a restore that has not finished */
	PERMIT_PARTIAL_COPY, /* a copy that Rill 0.2 or 0.3 did not finish */

	/* A backup to a folder. */
	PERMIT_DISPOSABLE, /* marked as unfinished, or as superseded */
	PERMIT_INCREMENT,  /* a segment that an increment has replaced */

	/* A person has asked for it. */
	PERMIT_GIVEN_UP,  /* something that was set aside */
	PERMIT_TEMPORARY, /* a store that is not to outlive its process */

	PERMIT_COUNT
};

/* Remove a file, if it is there. */
int disposal_remove(const char *path, enum permit);

/*
 * Remove a large file, and free its blocks piece by piece.  Where the file
 * system discards them, other flushes would wait for all of them at once.  A
 * file that is open elsewhere, or has another name, stays whole.
 */
int disposal_remove_gradually(const char *path, enum permit);

/* The same, but whoever still has it open finds it empty. */
int disposal_remove_while_open(const char *path, enum permit);

/* Remove the files that a filter selects, and flush the folder. */
int disposal_clear(const char *dir, files_filter_f *selects, enum permit);

/*
 * Remove those files and their folder, which need not exist.  ENOTEMPTY: some
 * file stays, and so does the folder.
 */
int disposal_remove_dir(const char *dir, files_filter_f *selects, enum permit);

/* Rename a file.  The permit is for the one that has the new name, if any. */
int disposal_replace(const char *from, const char *to, enum permit);

/* Shorten an open file that has, or had, this path. */
int disposal_truncate(int fd, const char *path, uint64_t bytes, enum permit);

#endif
