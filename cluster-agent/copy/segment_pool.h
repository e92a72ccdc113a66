/*
 * segment_pool - the segments on this node's disk that a copy can use.
 *
 * They are those of an interrupted copy, of the node's old store, and of a move
 * that was prepared ahead.  The last two get a hard link in the copy's folder,
 * so they take no room, and their stores stay whole.  A file is compared with
 * its checksums before its first use.
 *
 * What returns an int returns 0, ECANCELED if proceed said so, or another
 * errno.
 */
#ifndef CLUSTER_AGENT_COPY_SEGMENT_POOL_H
#define CLUSTER_AGENT_COPY_SEGMENT_POOL_H

#include <stdbool.h>
#include <stdint.h>

struct segment;
struct segment_pool;

/* For a data folder that has DATA/copy.  proceed is asked often. */
struct segment_pool *segment_pool_new(
    const char *dir, bool (*proceed)(void *arg), void *arg);
void segment_pool_free(struct segment_pool **);

/*
 * Have a segment's records in the copy's folder, and pin their files: the
 * segment itself, or its sources (store/maintenance/splice.h).  ENOENT: the
 * pool lacks them.
 */
int segment_pool_pin(struct segment_pool *, const struct segment *);

/*
 * The first position that has no sound file pinned, provided that segments are
 * pinned in the order of their first positions.
 */
uint64_t segment_pool_sound_end(const struct segment_pool *);

/* Add a file that was fetched into that folder.  EBADMSG: damaged; logged. */
int segment_pool_add(struct segment_pool *, const struct segment *);

/* Let a file that was just added be pinned although it is damaged. */
void segment_pool_accept_damage(struct segment_pool *, const struct segment *);

void segment_pool_unpin_all(struct segment_pool *);

/* Remove the folder's files that end by this position, and are not pinned. */
int segment_pool_prune(struct segment_pool *, uint64_t position);

struct segment_count {
	uint64_t files, bytes;
};

/* Those that are pinned, and were there before the pool. */
struct segment_count segment_pool_count_reused(const struct segment_pool *);

#endif
