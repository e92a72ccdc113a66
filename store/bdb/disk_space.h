/*
 * disk_space - whether the disk has space for what the environment writes.
 */
#ifndef STORE_BDB_DISK_SPACE_H
#define STORE_BDB_DISK_SPACE_H

#include <stdbool.h>
#include <stdint.h>

struct env;

/* The bytes that are free on the disk; UINT64_MAX if that is unknown. */
uint64_t disk_space_free(struct env *);

/* Whether that is at least so many. */
bool disk_space_has(struct env *, uint64_t bytes);

/*
 * Whether it has room for work that can wait, and for so many bytes that this
 * adds.  All such work writes to the log, and a log that finds the disk full
 * stops the store, so it must end long before that.  The ballast is released
 * for it, if that is enough.
 */
bool disk_space_allows_upkeep(struct env *, uint64_t bytes);

/*
 * Whether such work may go on if it frees no space.  Ask this first: whatever
 * is filling the disk would take the ballast that is released for it.
 */
bool disk_space_allows_routine(struct env *);

/*
 * Work that only deletes rows may write the log faster than its old files go.
 * Release ballast for its next transaction, or wait for them for some seconds.
 * False: there is still no room.
 */
bool disk_space_await_deleting(struct env *);

/*
 * Whether env_renew_log() would free space, and has room to do so.  The ballast
 * is released for it.
 */
bool disk_space_gains_by_new_log(struct env *);

/*
 * The bytes that are free or ballast, less what it takes to close the open
 * segment and to rewrite the largest one.
 */
uint64_t disk_space_beyond_rewrite(struct env *);

/*
 * The *reserve* is the space that scavenging and a purge need: to close the
 * open segment, to rewrite the largest closed one, and for their log.  It is
 * half of the disk at most.  Appends of ordinary events keep out of it.
 */
bool disk_space_is_in_reserve(struct env *);

/*
 * Whether only that part of the reserve is left which the ballast should hold.
 * Then no events are added but those that free space.
 */
bool disk_space_is_exhausted(struct env *);

/*
 * On a disk that is getting full, hold most of the reserve as ballast
 * (lib/files/ballast.h).  Call this regularly, but not while a segment is being
 * written: it would take that segment's room.  Returns 0, or errno.
 */
int disk_space_hold_reserve(struct env *);

/*
 * Release ballast for a small write, but not what a scavenge needs.  False:
 * disk_space_is_low() even so.
 */
bool disk_space_make_room_to_delete(struct env *);

/*
 * Release ballast for rows from the master.  False: the member must not write
 * them, or it might not be able to start again.
 */
bool disk_space_make_room_to_replicate(struct env *);

/* Whether that is so, or disk_space_is_low().  Nothing is released. */
bool disk_space_is_full_for_member(struct env *);

/* Whether the log and the tables have room for so many bytes of events. */
bool disk_space_fits_events(struct env *, uint64_t bytes);

/*
 * Tell all processes the bytes of those two segments.  Both are 0 whenever the
 * environment has been recovered or reopened.
 */
void disk_space_note_open(struct env *, uint64_t bytes);
void disk_space_note_largest(struct env *, uint64_t bytes);
bool disk_space_knows_largest(struct env *);

/* Whether a table is nearly as large as the process may make it (ulimit -f). */
bool disk_space_is_at_file_limit(struct env *);

/*
 * Whether that is so, or the disk is as good as full, which is well within the
 * reserve.  The cache then fills with pages that cannot be written, and the
 * library fails with other errors than ENOSPC.
 */
bool disk_space_is_low(struct env *);

/*
 * Whether the disk has space to recover the environment in dir with regions of
 * so many bytes in files.  To be asked before any file is touched.
 *
 * Recovery needs space for new regions, less what the old ones give back, and
 * for the part of the last log file that has no blocks yet.  Returns 0, an
 * errno, or ENOSPC, and then the log says so.
 */
int disk_space_check_recovery(const char *dir, uint64_t region_bytes);

#endif
