/*
 * segment_stub - what stays on the disk of a segment that is offloaded.
 *
 * A stub has the segment's name, so it is listed, copied and deleted like one.
 * It has all of the segment's file but the blocks, which chunk_cache.h gets:
 *
 *   page 0   "RillStub" | blob id 24 | file_bytes 8 | tail_at 8 |
 *            resident_blocks 8 | index_at 8 | CRC-32 4 |
 *            proofs_at 8 | derived_streams 8 | derived_at 8 |
 *            URL 1024 | key file 1024 | CRC-32 4
 *   page 1   the file's, with its header
 *   then     the file from its directory on
 *   then     packed blocks of *resident* events
 *   then     for each of those: last position 8 | offset 8 | bytes 8 | CRC-32 4
 *   then     for each chunk: its object's salt 20 | 16 bytes of the SHA-256 of
 *            each *slice* of 8 KiB
 *   then     for each stream that has events of projections here, or links:
 *            its id 8 | CRC-32 4
 *
 * Resident are the events that the server needs for any request: accounts,
 * metadata, settings.  So are erased ones, which thus never come back from
 * another store's objects.
 *
 * An object has one tag, which only its whole can be checked against.  A stub
 * is made from objects that have passed that check, so its digests can vouch
 * for a few slices that are fetched alone.  If they do not match, the whole
 * object decides, so they need no checksum.
 *
 * Rill 0.5 ignores the second part of page 0 and all behind the list of
 * resident blocks.  Its own stubs lack these, and erased events.
 */
#ifndef STORE_BDB_SEGMENTS_SEGMENT_STUB_H
#define STORE_BDB_SEGMENTS_SEGMENT_STUB_H

#include <stdint.h>

#include "lib/files/files.h"
#include "store/bdb/segments/chunk_cache.h"
#include "store/bdb/segments/segment_file.h"

struct segment_stub {
	char blob[BLOB_ID_SIZE]; /* empty: the file is no stub */
	uint64_t position; /* the segment's first; segment_stub_read() sets 0 */
	uint64_t file_bytes; /* of the whole segment */
	uint64_t tail_at;    /* where its directory begins */
	uint64_t resident_blocks, index_at;
	uint64_t proofs_at; /* where the digests begin; 0: Rill 0.5 made it */
	uint64_t derived_streams, derived_at; /* the list at the end */
};

#define STUB_PATH_SIZE 1024

/* Where a stub was made from.  Both end with a NUL, and may be empty. */
struct stub_backup {
	char url[STUB_PATH_SIZE], key_file[STUB_PATH_SIZE];
};

struct stub_origin {
	const char *blob;
	const struct envelope_salt *salts; /* one for each of its chunks */
	struct stub_backup backup;
};

/* Read the first page of a segment's file.  False: it is no stub. */
bool segment_stub_read(int fd, struct segment_stub *);
bool segment_stub_find(
    const char *dir, const struct segment *, struct segment_stub *);

/* False: it is no stub, or does not say. */
bool segment_stub_find_backup(
    const char *dir, const struct segment *, struct stub_backup *);

/*
 * Replace a segment's file, which nobody else uses, by a stub.  The blob has
 * the very same bytes.  ERR_CORRUPT, ERR_DISK_FULL, ERR_NO_MEMORY, ERR_IO.
 */
enum err segment_stub_make(
    const char *dir, const struct segment *, const struct stub_origin *);

/*
 * Put the first block of resident events that reaches a position in the buf,
 * unpacked.  ERR_NO_EVENT: there is none.  ERR_CORRUPT, ERR_NO_MEMORY.
 */
enum err segment_stub_residents(
    int fd, const struct segment_stub *, uint64_t position, struct buf *);

/* Read all of those blocks.  ERR_CORRUPT, ERR_NO_MEMORY. */
enum err segment_stub_check(int fd, const struct segment_stub *);

/*
 * False only if it is certain that a stream has no link in the segment, and no
 * event that a projection may have written.
 */
bool segment_stub_may_have_derived(
    int fd, const struct segment_stub *, uint64_t stream_id);

/* Give a request the range around its part, if the stub can vouch for one. */
void segment_stub_add_range(
    int fd, const struct segment_stub *, struct chunk_request *);

/* Whether these decrypted bytes are the range of a request. */
bool segment_stub_proves(const struct chunk_request *, struct slice range);

/* Have the chunk of a request and some after it fetched, as wholes. */
void segment_stub_read_ahead(
    const char *dir, const struct segment_stub *, const struct chunk_request *);

/*
 * Pass all bytes of the segment's file to step.  ERR_UNAVAILABLE: that returned
 * false.  ERR_OFFLOADED, ERR_NO_MEMORY, ERR_IO.
 */
enum err segment_stub_expand(const char *dir, const struct segment_stub *,
    files_step_f *step, void *arg);

/* Remove what that reads from the cache, so that it is fetched again. */
void segment_stub_drop_cached(const char *dir, const struct segment_stub *);

#endif
