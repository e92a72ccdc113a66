/*
 * segment_file - a closed segment: the blocks of a range of positions, in a
 * Berkeley DB file that is written once and never changed.
 *
 * It is no part of the environment, and is read outside the shared cache.
 * Every part of it has a checksum.  What is damaged is logged, with the file
 * and the place, and damage to a block leaves the others readable.
 */
#ifndef STORE_BDB_SEGMENTS_SEGMENT_FILE_H
#define STORE_BDB_SEGMENTS_SEGMENT_FILE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/err.h"
#include "lib/guid.h"
#include "lib/slice.h"

#define SEGMENT_HASH_SIZE 32

/* What a segment holds.  The file has it, and so does the table of segments. */
struct segment {
	uint64_t first, end; /* its positions; end is not one of them */
	uint64_t generation; /* 1 when it is closed; each rewrite adds to it */
	uint64_t events;
	uint64_t bytes; /* of its packed blocks */
	int64_t min_time,
	    max_time; /* of its events, in ticks; 0 if it has none */
	unsigned char hash[SEGMENT_HASH_SIZE]; /* see segment_hash.h */
};

/* Whether both are the same generation of the same segment. */
bool segment_eq(const struct segment *, const struct segment *);

/* segment-FIRST-END-HASH.db, in hexadecimal, with 8 bytes of the hash. */
#define SEGMENT_NAME_SIZE 56 /* with the NUL */
void segment_file_name(char name[SEGMENT_NAME_SIZE], const struct segment *);

/* That name in a folder.  The caller frees it. */
char *segment_file_path(const char *dir, const struct segment *);

/* Whether a name is of that form: the file is complete.  A files_filter_f. */
bool segment_file_is_named(const char *name);

/* The same for a file that a writer has begun, and may have left behind. */
bool segment_file_is_draft(const char *name);

/*
 * Writing.  Errors are ERR_DISK_FULL, ERR_NO_MEMORY and ERR_IO, and are logged.
 * After one, only segment_writer_free() may be called.
 */
struct segment_writer;
enum err segment_writer_new(struct segment_writer **, const char *dir);

/*
 * Add the next block in both its forms (store/events/block.h).  Its positions
 * are above all earlier ones.  ERR_CORRUPT: its records are malformed.
 */
enum err segment_writer_add(
    struct segment_writer *, struct slice records, struct slice packed);

/*
 * The caller sets first, end and generation, and the rest is filled in.  The
 * file is then on the disk under its name, in place of any other with that
 * name, and marked pending (stray_segments.h).  It may have no block.
 */
enum err segment_writer_finish(struct segment_writer *, struct segment *);

/* Removes the draft if it was not finished.  Accepts NULL inside. */
void segment_writer_free(struct segment_writer **);

/*
 * Reading; any number of threads may share one segment_file.  Errors are
 * ERR_CORRUPT, ERR_NO_MEMORY and ERR_IO.  A file may be cut short while it is
 * open, after it has been replaced.  So nothing is logged unless is_current()
 * says that the segment is still in use.
 */
struct segment_file;
struct segment_user {
	bool (*is_current)(void *arg); /* NULL: it is */
	void *arg;
};

/* ERR_CORRUPT also if it is missing, or does not hold this very segment. */
enum err segment_file_open(struct segment_file **, const char *dir,
    const struct segment *, const struct segment_user *);

/*
 * What the file with this name says that it holds.  ERR_CORRUPT: it is missing,
 * or has no valid header that fits the name.  Nothing is logged.
 */
enum err segment_file_describe(
    const char *dir, const char *name, struct segment *);

/* Accepts NULL inside. */
void segment_file_close(struct segment_file **);

/*
 * A block covers the positions from the end of the one before, or from the
 * segment's first, up to its own last event.
 */
struct segment_block {
	uint64_t first, last;   /* both included */
	uint64_t offset, bytes; /* where it is stored */
};

/*
 * Find the block that covers a position of the segment.  ERR_NO_EVENT: the
 * position is above the last block, and first and last say what that leaves.
 * After other errors they say which positions cannot be found.
 */
enum err segment_file_find(struct segment_file *, uint64_t position,
    struct segment_block *, const struct segment_user *);

/*
 * Replace the contents of a buf by the packed block, its checksum verified.
 * ERR_OFFLOADED: see chunk_cache_await().
 */
enum err segment_file_read(struct segment_file *, const struct segment_block *,
    struct buf *packed, const struct segment_user *);

/* As segment_stub_residents().  A whole file has none. */
enum err segment_file_read_residents(
    struct segment_file *, uint64_t position, struct buf *records);

bool segment_file_is_stub(const struct segment_file *);

/* Whether it is a stub with its erased events among the resident ones. */
bool segment_file_keeps_erased(const struct segment_file *);

/* As segment_stub_may_have_derived(). */
bool segment_file_may_have_derived(
    const struct segment_file *, uint64_t stream_id);

/* Whether its name now leads to another file, such as a stub. */
bool segment_file_is_replaced(const struct segment_file *);

struct position_range {
	uint64_t first, end; /* end is not in it */
};

/* Where events with an id may be.  The caller frees ranges. */
struct id_candidates {
	struct guid id;
	struct buf ranges; /* each a struct position_range, ascending */
};

/*
 * Add the ranges of a segment that may have the id, which mostly takes two
 * reads.  One in 5,000 of those without it is added too, and all are if the
 * filter is damaged.  The errors of segment_file_open().
 */
enum err segment_file_find_id(const char *dir, const struct segment *,
    struct id_candidates *, const struct segment_user *);

/*
 * Read a whole file from the disk, and compare all of it with its checksums
 * and with the segment.  on_damage gets a sentence that names the file and the
 * place, and the positions that cannot be read; none (first == end) if only
 * something redundant is damaged.  ERR_CORRUPT: it was called.
 * ERR_UNAVAILABLE: proceed returned false.  ERR_NO_MEMORY, also for a lack of
 * file descriptors.
 */
struct segment_damage {
	uint64_t first, end;
	const char *sentence;
};
struct segment_check {
	void (*on_damage)(void *arg, const struct segment_damage *);
	bool (*proceed)(void *arg, uint64_t bytes_read); /* or NULL */
	void *arg;
	bool skips_hash; /* only the checksums: no block is unpacked */
};
enum err segment_file_check(
    const char *dir, const struct segment *, const struct segment_check *);

#endif
