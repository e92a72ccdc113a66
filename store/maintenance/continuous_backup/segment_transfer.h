/*
 * segment_transfer - a closed segment's file, to a blob and back.
 *
 * A stub is always made from a download.  That proves that the only copy can be
 * read, and another node's file may have the same events in other blocks.
 */
#ifndef STORE_MAINTENANCE_CONTINUOUS_BACKUP_SEGMENT_TRANSFER_H
#define STORE_MAINTENANCE_CONTINUOUS_BACKUP_SEGMENT_TRANSFER_H

#include "store/bdb/segments/segment_array.h"
#include "store/bdb/txn.h"
#include "store/maintenance/continuous_backup/blob.h"

/* How many of them, from the oldest on, exceed "local_segments_mb". */
size_t segment_transfer_count_excess(
    const struct segment_array *, unsigned int limit_mb);

struct segment_transfer {
	struct repository *repository;
	const char *dir; /* the data folder */
	const struct segment *segment;
	struct blob blob;
	bool as_stub;    /* of a download */
	bool is_backlog; /* upload in parallel, at the cost of appends */
};

/*
 * Check the file, and add it to the blob, which is empty.  ERR_CORRUPT: it is
 * damaged, or was deleted meanwhile.
 */
enum err segment_transfer_upload(struct segment_transfer *);

/* Fetch it into DATA/download, and check it.  ERR_CORRUPT. */
enum err segment_transfer_download(const struct segment_transfer *);

/* The same without the check, for a segment of which only the name is known. */
enum err segment_transfer_fetch(const struct segment_transfer *);

/*
 * Move it to the data folder, in place of any file with its name.  env is told,
 * so that readers switch to it.
 */
enum err segment_transfer_install(
    const struct segment_transfer *, struct env *);

/* Remove DATA/download.  Returns 0, or errno. */
int segment_transfer_clear(const char *dir);

#endif
