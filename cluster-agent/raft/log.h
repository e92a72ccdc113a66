/*
 * log - the entries of the Raft log, on disk.
 *
 * They are in segments, DATA/raft/INDEX.log, each named for its first entry;
 * log_record.h has the format.  A segment is on the disk before the next one
 * begins, so only the last can end in a torn write.  Memory holds 32 bytes for
 * each entry, and none of the data.
 *
 * The caller serializes all calls, except where it says otherwise.  ERR_IO is
 * logged, and the log must not be used afterwards.
 */
#ifndef CLUSTER_AGENT_RAFT_LOG_H
#define CLUSTER_AGENT_RAFT_LOG_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/err.h"
#include "lib/slice.h"

#define RAFT_LOG_SEGMENT_BYTES ((uint32_t)8 << 20)

struct raft_log;

struct log_entry {
	uint64_t term;
	unsigned int type; /* enum raft_entry_type */
	struct slice data;
	uint64_t digest; /* as in struct log_point */
};

/*
 * Open the log in a folder, and cut off a torn write.  The tables must have the
 * entries up to applied on the disk: if only such entries are damaged, that is
 * logged, and the log begins behind them from now on.
 *
 * ERR_CORRUPT: there is no log, and *out is NULL.  Or other entries are damaged
 * or missing; that is logged, no file is changed, and *out has the entries
 * before them, only to be read and closed.
 */
enum err raft_log_recover(
    struct raft_log **out, const char *folder, uint64_t applied);

/* Replace whatever log there is by an empty one that begins at first. */
enum err raft_log_create(
    struct raft_log **, const char *folder, uint64_t first);

/* Accepts NULL inside. */
void raft_log_close(struct raft_log **);

/* Make segments small enough for a log of which only max_bytes are kept. */
void raft_log_fit_segments(struct raft_log *, uint64_t max_bytes);

/* An empty log's last index is one below its first. */
uint64_t raft_log_first(const struct raft_log *);
uint64_t raft_log_last(const struct raft_log *);

/* An entry without its data; all zero if the log does not have it. */
struct log_entry raft_log_head(const struct raft_log *, uint64_t index);

/*
 * Read an entry of the log, whose data is borrowed from the buf.  ERR_CORRUPT:
 * it is damaged; that is logged, and will not be taken for a torn write.
 */
enum err raft_log_read(
    struct raft_log *, uint64_t index, struct log_entry *, struct buf *);

/* Add an entry at the end.  It is on the disk after the next flush. */
enum err raft_log_append(struct raft_log *, const struct log_entry *);

/* Remove the entries from this one on, and wait for the disk. */
enum err raft_log_truncate(struct raft_log *, uint64_t index);

/*
 * Note that the entries which the log now has up to this index are committed.
 * The next entry takes that to the disk, so after a restart raft_log_commit()
 * may be lower than it was.  It is never above the last index.
 */
void raft_log_set_commit(struct raft_log *, uint64_t index);
uint64_t raft_log_commit(const struct raft_log *);

/*
 * The last entry that the node may have known to be committed before the log
 * was opened.  If the machine went down under it, that is the log's last one.
 */
uint64_t raft_log_last_in_doubt(const struct raft_log *);

/* Note that nothing more is appended or committed until the log is reopened. */
void raft_log_note_stop(struct raft_log *);

/*
 * Call it at short intervals.  Once entries have stopped coming, it writes down
 * how far they are committed and flushed, without waiting for the disk.
 */
void raft_log_save_commit(struct raft_log *);

/*
 * Flush in three steps, by one thread.  Other calls may run beside the second,
 * which waits for the disk; where durability does not matter, it is left out.
 */
void raft_log_begin_flush(struct raft_log *);
enum err raft_log_flush(struct raft_log *);
void raft_log_end_flush(struct raft_log *);
uint64_t raft_log_flushed(const struct raft_log *);

/*
 * The first entry of the oldest segment to keep: the one with the entry needed,
 * or a later one if the log would otherwise take more than max_bytes.
 */
uint64_t raft_log_keep_from(
    const struct raft_log *, uint64_t needed, uint64_t max_bytes);

/* Add no more entries to a segment that has this one, so that it can go. */
void raft_log_seal(struct raft_log *, uint64_t index);

/* Forget the segments that end before an index; their files stay. */
void raft_log_forget(struct raft_log *, uint64_t index);

/* Remove the files of segments that begin before first.  Needs no log. */
void raft_log_remove_files(const char *folder, uint64_t first);

/*
 * Whether to make a spare segment.  Flushing is nearly twice as fast in a file
 * that has its blocks.  Making one takes a while, and needs no log.
 */
bool raft_log_wants_spare(const struct raft_log *);
bool raft_log_make_spare(const char *folder);
void raft_log_add_spare(struct raft_log *);

#endif
