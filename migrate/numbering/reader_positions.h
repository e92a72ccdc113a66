/*
 * reader_positions - where readers of another server go on here.
 */
#ifndef MIGRATE_NUMBERING_READER_POSITIONS_H
#define MIGRATE_NUMBERING_READER_POSITIONS_H

#include <stdint.h>

#include "lib/err.h"

struct ctl_http;
struct store;

struct ctl_readers {
	struct ctl_http *http;
	struct store *store;
};

/*
 * Find the number here of the entry that the other server has as place, such as
 * $ce-order/1234, in a stream that its projections write; if that event is
 * gone, of the newest before it that is not.  ERR_NO_STREAM: all up to there
 * are gone.  Of $all/POSITION it is the position here, as clients of gRPC have
 * it.  The user has been told why it failed.
 */
enum err ctl_readers_find(
    const struct ctl_readers *, const char *place, int64_t *number);

/*
 * The same where numbers were preserved: the place's own number, unless it lies
 * within an explicit transaction.
 */
enum err ctl_readers_keep(
    const struct ctl_readers *, const char *place, int64_t *number);

#endif
