/*
 * splice - using a node's own segments in a store copied from another node.
 *
 * Two nodes cut their segments at different positions.  But a segment's hash
 * covers only its records, so other files, its *sources*, can be proved to hold
 * the same.  A copy then has those files and the proof in place of the segment.
 * Once it is recovered, its table of segments is changed to name them.  Only a
 * source that reaches beyond what was proved is written again, without that.
 */
#ifndef STORE_MAINTENANCE_SPLICE_H
#define STORE_MAINTENANCE_SPLICE_H

#include "store/bdb/segments/segment_array.h"

struct env;

struct segment_splice {
	const char *dir;    /* has the sources */
	const char *proofs; /* a folder too */
	struct segment target;
	/* Each is used from the end of the one before.  The caller's to free.
	 */
	struct segment_array sources;
};

/*
 * Compare the sources, which cover the target, with its hash.  proceed is asked
 * often.  ERR_NO_EVENT: their records differ.  ERR_UNAVAILABLE: it returned
 * false.  ERR_CORRUPT, ERR_NO_MEMORY, ERR_IO.
 */
enum err splice_prove(
    const struct segment_splice *, bool (*proceed)(void *arg), void *arg);

/* Record that this has succeeded.  Returns 0 or an errno. */
int splice_write_proof(const struct segment_splice *);

/* Whether a file is such a record, or the start of one.  A files_filter_f. */
bool splice_is_proof(const char *name);

/*
 * Replace the sources by those of the target's proof.  ERR_NO_EVENT: there is
 * none.  ERR_CORRUPT: it is damaged, or a source is gone.  ERR_NO_MEMORY,
 * ERR_IO.
 */
enum err splice_read_proof(struct segment_splice *);

/*
 * Replace the segments that have a proof and no file by their sources, which
 * are in the data folder by now.  Nobody else may use the store.  After a
 * crash, call it again.  If a source has been damaged since, that is logged,
 * and its targets are left to be mended.  ERR_DISK_FULL, ERR_RECOVERY,
 * ERR_NO_MEMORY, ERR_IO; ERR_CORRUPT: the table is damaged.
 */
enum err splice_apply(struct env *, const char *proofs);

#endif
