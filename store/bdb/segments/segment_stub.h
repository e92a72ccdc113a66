/*
 * segment_stub - what stays on the disk of a segment that is offloaded.
 *
 * A stub has the segment's name, so it is listed, copied and deleted like one.
 * It has all of the segment's file but the blocks, which chunk_cache.h gets:
 *
 *   page 0   "RillStub" | blob id 24 | the numbers of struct segment_stub, 8
 *            bytes each | CRC-32 4
 *   page 1   the file's, with its header
 *   then     the file from its directory on
 *   then     packed blocks of *resident* events
 *   then     for each of those: last position 8 | offset 8 | bytes 8 | CRC-32 4
 *
 * Resident are the events that the server needs for any request: accounts,
 * metadata, settings.
 */
#ifndef STORE_BDB_SEGMENTS_SEGMENT_STUB_H
#define STORE_BDB_SEGMENTS_SEGMENT_STUB_H

#include <stdint.h>

#include "lib/files/files.h"
#include "store/bdb/segments/chunk_cache.h"
#include "store/bdb/segments/segment_file.h"

struct segment_stub {
	char blob[BLOB_ID_SIZE]; /* empty: the file is no stub */
	uint64_t file_bytes;     /* of the whole segment */
	uint64_t tail_at;        /* where its directory begins */
	uint64_t resident_blocks, index_at;
};

/* Read the first page of a segment's file.  False: it is no stub. */
bool segment_stub_read(int fd, struct segment_stub *);
bool segment_stub_find(
    const char *dir, const struct segment *, struct segment_stub *);

/*
 * Replace a segment's file, which nobody else uses, by a stub.  The blob has
 * the very same bytes.  ERR_CORRUPT, ERR_DISK_FULL, ERR_NO_MEMORY, ERR_IO.
 */
enum err segment_stub_make(
    const char *dir, const struct segment *, const char *blob);

/*
 * Put the first block of resident events that reaches a position in the buf,
 * unpacked.  ERR_NO_EVENT: there is none.  ERR_CORRUPT, ERR_NO_MEMORY.
 */
enum err segment_stub_residents(
    int fd, const struct segment_stub *, uint64_t position, struct buf *);

/* Read all of those blocks.  ERR_CORRUPT, ERR_NO_MEMORY. */
enum err segment_stub_check(int fd, const struct segment_stub *);

/* Have the chunks after this one fetched. */
void segment_stub_read_ahead(
    const char *dir, const struct segment_stub *, uint64_t index);

/*
 * Pass all bytes of the segment's file to step.  ERR_UNAVAILABLE: that returned
 * false.  ERR_OFFLOADED, ERR_NO_MEMORY, ERR_IO.
 */
enum err segment_stub_expand(const char *dir, const struct segment_stub *,
    files_step_f *step, void *arg);

#endif
