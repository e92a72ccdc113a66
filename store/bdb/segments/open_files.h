/*
 * open_files - the files of the closed segments that this process has read
 * lately.  Any thread may call.
 */
#ifndef STORE_BDB_SEGMENTS_OPEN_FILES_H
#define STORE_BDB_SEGMENTS_OPEN_FILES_H

#include <stdatomic.h>
#include <stdint.h>

#include "store/bdb/segments/block_cache.h"
#include "store/bdb/segments/segment_file.h"

#define OPEN_FILES_MAX 128

/* It stays open until each of its users has released it. */
struct open_file {
	struct segment segment;
	struct segment_file *file;

	/* Private. */
	atomic_uint users; /* the list is one of them */
	uint64_t epoch;    /* in which the table was last seen to name it */
};

/*
 * The file with a position, if the table of segments has named it in this
 * epoch (block_reader_invalidate()).  Else NULL.
 */
struct open_file *open_files_find(uint64_t position, uint64_t epoch);

/*
 * The file of a segment that the table names in this epoch, which is opened if
 * need be.  The errors of segment_file_open().
 */
struct named_segment {
	const char *dir;
	struct segment segment;
	uint64_t epoch;
};
enum err open_files_get(struct open_file **, const struct named_segment *,
    const struct segment_user *);

/* Close the files that have any of these positions, when nobody uses them. */
void open_files_close(uint64_t first, uint64_t end);

/* Count one more user, and return the file. */
struct open_file *open_file_share(struct open_file *);

/* Accepts NULL inside. */
void open_file_release(struct open_file **);

/* What the cache calls one of its blocks. */
struct block_key open_file_key(
    const struct open_file *, const struct segment_block *);

#endif
