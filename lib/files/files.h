/*
 * files - copying files, so that the copy is on the disk.
 *
 * What returns an int returns 0 or an errno.
 */
#ifndef LIB_FILES_FILES_H
#define LIB_FILES_FILES_H

#include <fcntl.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"

/*
 * For a process whose files will not be read after a power failure: have the
 * flushes here and in store/bdb do nothing.  Call it before there are threads.
 */
void files_stop_flushing(void);
bool files_are_flushed(void);

/*
 * Give the disk what was written to a file, once it has taken the part before.
 * Otherwise a long file reaches it all at once, and the log's flushes queue
 * behind that.  An error is final: the kernel will not report it to fsync().
 */
int files_write_behind(int fd);

/* Told of each stretch of bytes that is done.  False: stop, with ECANCELED. */
typedef bool files_step_f(void *arg, const void *bytes, size_t n);

/* Some bytes of a file, and the same ones of another. */
struct files_part {
	const char *from, *to;
	uint64_t at, end;
	files_step_f *step; /* or NULL */
	void *arg;
	const char *fault; /* out: which of the two an error is about */
};

/*
 * Copy them and flush the copy, which is made with mode 0600 if need be and
 * ends with them.  ENODATA: the file ends before them.
 */
int files_copy(struct files_part *);

/*
 * Read the bytes of from, for step to look at; from the disk if that is
 * possible, not from what the kernel has in memory.
 */
int files_read(struct files_part *);

/* Whether both files have them, and they are the same. */
bool files_are_same(const struct files_part *);

/* A file that is made from its beginning on, in place of what was there. */
struct files_draft {
	const char *path; /* must stay */
	int fd;
	uint64_t n; /* bytes that it has */
};
int files_begin(struct files_draft *);

/* The same, but keep the first n bytes, which the file must have. */
int files_resume(struct files_draft *, uint64_t n);
int files_add(struct files_draft *, const void *bytes, size_t n);

/* Flush it, if it is whole, and close it. */
int files_end(struct files_draft *, bool is_whole);

/*
 * What an errno of the above says to the user, in a sentence that names the
 * path.  Returns ERR_DISK_FULL, ERR_UNAVAILABLE for ECANCELED, or ERR_IO.
 */
enum err files_explain(char *why, size_t size, const char *path, int error);

/* Whether a folder has a file of this name. */
bool files_have(const char *dir, const char *name);

/* False only if the file is certainly missing, and not just out of reach. */
bool files_may_exist(const char *path);

/* Whether both paths lead to one file or folder, which exists. */
bool files_share_inode(const char *a, const char *b);

/*
 * Whether the path is the folder or inside it, wherever links lead.  A path
 * that does not exist is judged by the nearest folder above it that does.
 */
bool files_lie_within(const char *path, const char *folder);

/* Open a file for reading and writing, or make it.  -1: errno says why. */
int files_open(const char *dir, const char *name);

/* A lock on n bytes from at, for fcntl(2); n 0: on all that follow. */
struct flock files_range(short type, off_t at, off_t n);

/* ENOENT: it is not there. */
int files_size(const char *path, uint64_t *n);

/* Replace a buf's contents by a file's.  EFBIG: they exceed its limit. */
struct buf;
int files_load(const char *path, struct buf *);

/* Put this text into a file in place of what is there, all or nothing. */
int files_write(const char *dir, const char *name, const char *text);

/* Make an empty file whose name is on the disk.  It may be there already. */
int files_mark(const char *dir, const char *name);

/* Remove a file, if it is there.  EPERM: it holds events; see disposal.h. */
int files_remove(const char *dir, const char *name);

/* Make the names in a folder as durable as the files. */
int files_flush_names(const char *dir);

/*
 * Make a folder of mode 0700 that may be there already.  One that root makes
 * belongs to whom the folder around it belongs.
 */
int files_make_dir(const char *dir);

/* Give the files in a folder that are root's to whom the folder belongs. */
int files_give(const char *dir);

/* Whether a folder that can be read has a name that the filter selects. */
typedef bool files_filter_f(const char *name);
bool files_have_any(const char *dir, files_filter_f *selects);

/* Move a file to another folder, which may be on another disk. */
int files_move(const char *from, const char *to, const char *name);

/* The same for all that a filter selects; both folders are then flushed. */
int files_sweep(const char *from, const char *to, files_filter_f *selects);

/* Told of each name in a folder but . and ..; returning false ends the walk. */
typedef bool files_each_f(void *arg, const char *name);
int files_each(const char *dir, files_each_f *, void *arg);

#endif
