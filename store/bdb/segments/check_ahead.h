/*
 * check_ahead - segment_file_check() on a thread of its own, for segments whose
 * results the caller will ask for in turn.
 *
 * The thread only remembers which were sound.  Any other is checked when it is
 * asked for, so callbacks run in the caller, and nothing depends on the thread.
 */
#ifndef STORE_BDB_SEGMENTS_CHECK_AHEAD_H
#define STORE_BDB_SEGMENTS_CHECK_AHEAD_H

#include <stddef.h>

#include "store/bdb/segments/segment_file.h"

/* No further, so that the caller still finds them in the kernel's cache. */
#define CHECK_AHEAD_SEGMENTS 2

struct check_ahead;

struct planned_check {
	struct segment segment;
	bool skips_hash; /* as in struct segment_check */
};

/* The folder and the n checks, in ascending order, are borrowed. */
struct check_ahead *check_ahead_start(
    const char *dir, const struct planned_check *, size_t n);

/*
 * As segment_file_check(), for any segment of the folder.  While it waits for
 * the thread, proceed is called now and then with 0 bytes.
 */
enum err check_ahead_take(
    struct check_ahead *, const struct segment *, const struct segment_check *);

/* Stops the thread.  Accepts NULL inside. */
void check_ahead_free(struct check_ahead **);

#endif
