/*
 * chunk - one file of KurrentDB's transaction log.
 *
 *   header 128 | records | position map | padding | footer 128
 *
 * Each record has its length before and after it.  A position is an offset in
 * the whole log, of which every chunk number covers an equal range.  Scavenging
 * drops records and may merge chunks into one file, whose map then gives each
 * record's position and offset.  The chunk that is being written has no footer.
 */
#ifndef MIGRATE_KURRENTDB_CHUNK_H
#define MIGRATE_KURRENTDB_CHUNK_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"

#define CHUNK_HEADER 128 /* bytes */

/* Why a data folder cannot be read.  Whatever returns false has set it. */
struct folder_error {
	enum err code;
	char why[2048]; /* a sentence for the user */
};

/* Returns false. */
bool folder_error_set(struct folder_error *, enum err, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

/* A file of the folder, open for reading. */
struct folder_file {
	const char *path; /* borrowed */
	struct folder_error *error;
	int fd; /* -1: closed */
	uint64_t size;
};

/* Only regular files are opened.  Closing is harmless after a failure. */
bool folder_file_open(
    struct folder_file *, const char *path, struct folder_error *);
void folder_file_close(struct folder_file *);

/* Read exactly n bytes. */
bool folder_file_read(
    const struct folder_file *, uint64_t offset, void *, size_t n);

/* Set ERR_INVALID, naming the file and the offset.  Returns false. */
bool folder_file_refuse(
    const struct folder_file *, uint64_t offset, const char *why);

struct chunk {
	char *path;
	uint64_t first, last; /* the chunk numbers that it covers */
	uint64_t start, end;  /* their range of positions */
	uint64_t records_end; /* an offset in the file; the map starts here */
	uint64_t map_count;
	size_t map_entry_size;
	bool is_scavenged;
	bool has_checksum;
	unsigned char checksum[16]; /* as its footer has it; else zeros */
};

/*
 * Fill in all but path and first from the header and the footer, in a log that
 * ends at this position.
 */
bool chunk_load(struct chunk *, uint64_t log_end, struct folder_error *);

/* End a chunk without a footer at this position.  Its file may be shorter. */
void chunk_set_end(struct chunk *, uint64_t log_end);

/* Check the checksum, if it has one.  Fails early once *cancel is set. */
bool chunk_verify(
    const struct chunk *, const atomic_bool *cancel, struct folder_error *);

#endif
