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

#define CTL_CURSOR_WINDOW ((size_t)64 << 10)

/* The part of the file that was read last. */
struct ctl_window {
	uint64_t start, end;
	char bytes[CTL_CURSOR_WINDOW];
};

/* Starts as zeros. */
struct ctl_cursor {
	const struct ctl_chunk *chunk; /* NULL: closed */
	struct ctl_file file;
	uint64_t next_offset, next_entry;
	uint64_t least_position; /* that the next record may have */
	struct ctl_window records, map;

	/* The record that was read last, valid until the next call. */
	struct ctl_log_record record;
	uint64_t offset;
	struct buf large; /* holds it if a window cannot; may be taken over */
};

/* Go to the start of a chunk, closing any other.  Failures go to the fault. */
bool ctl_cursor_open(
    struct ctl_cursor *, const struct ctl_chunk *, struct ctl_fault *);
void ctl_cursor_close(struct ctl_cursor *);

/*
 * Go to the record at a position within the chunk, or to the next one if it was
 * scavenged.
 */
bool ctl_cursor_seek(struct ctl_cursor *, uint64_t position);

/* Go to the last record of a chunk that has records and is not scavenged. */
bool ctl_cursor_seek_last(struct ctl_cursor *);

/*
 * In a chunk without a footer, go to the end of the last record that was
 * written to its end; stay if no such record follows.  Records are not decoded,
 * and damage between them is passed over.  False: the file cannot be read.
 */
bool ctl_cursor_seek_written_end(struct ctl_cursor *);

/* The position of the next record, in a chunk that is not scavenged. */
uint64_t ctl_cursor_position(const struct ctl_cursor *);

bool ctl_cursor_has_next(const struct ctl_cursor *);
bool ctl_cursor_next(struct ctl_cursor *);

#endif
