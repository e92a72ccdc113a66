/*
 * chunk_cursor - reads the records of a chunk in order, and checks that each
 * lies where it should.
 *
 * It reads through small buffers.  A mapping would count as resident memory,
 * and would turn a bad disk into a signal.
 */
#ifndef MIGRATE_KURRENTDB_CHUNK_CURSOR_H
#define MIGRATE_KURRENTDB_CHUNK_CURSOR_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "migrate/kurrentdb/chunk.h"
#include "migrate/kurrentdb/log_record.h"

#define CHUNK_WINDOW ((size_t)64 << 10)

/* The part of the file that was read last. */
struct chunk_window {
	uint64_t start, end;
	char bytes[CHUNK_WINDOW];
};

/* Starts as zeros. */
struct chunk_cursor {
	const struct chunk *chunk; /* NULL: closed */
	struct folder_file file;
	uint64_t next_offset, next_entry;
	uint64_t min_position; /* that the next record may have */
	struct chunk_window records, map;

	/* The record that was read last, valid until the next call. */
	struct log_record record;
	uint64_t offset;
	struct buf large; /* holds it if a window cannot; may be taken over */
};

/* Go to the start of a chunk, closing any other.  Failures set the error. */
bool chunk_cursor_open(
    struct chunk_cursor *, const struct chunk *, struct folder_error *);
void chunk_cursor_close(struct chunk_cursor *);

/*
 * Go to the record at a position within the chunk, or to the next one if it was
 * scavenged.
 */
bool chunk_cursor_seek(struct chunk_cursor *, uint64_t position);

/* Go to the last record of a chunk that has records and is not scavenged. */
bool chunk_cursor_seek_last(struct chunk_cursor *);

/*
 * In a chunk without a footer, go to the end of the last record that was
 * written to its end; stay if no such record follows.  Records are not decoded,
 * and damage between them is skipped.  False: the file cannot be read.
 */
bool chunk_cursor_seek_written_end(struct chunk_cursor *);

/* The position of the next record, in a chunk that is not scavenged. */
uint64_t chunk_cursor_position(const struct chunk_cursor *);

bool chunk_cursor_has_next(const struct chunk_cursor *);
bool chunk_cursor_next(struct chunk_cursor *);

#endif
