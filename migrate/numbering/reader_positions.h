/*
 * reader_positions - where readers of another server resume here.
 */
#ifndef MIGRATE_NUMBERING_READER_POSITIONS_H
#define MIGRATE_NUMBERING_READER_POSITIONS_H

#include <stdint.h>

#include "lib/err.h"

struct ctl_http;
struct store;

struct reader_positions {
	struct ctl_http *http;
	struct store *store;
};

/*
 * Find the number here of the entry that the other server has as place, such as
 * $ce-order/1234, in a stream that its projections write; if that event is
 * gone, of the newest before it that is not.  ERR_NO_STREAM: all up to there
 * are gone.  Of $all/POSITION it is the position here, as clients of gRPC have
 * it.  Failures are reported.
 */
enum err reader_positions_find(
    const struct reader_positions *, const char *place, int64_t *number);

/*
 * The same where numbers were preserved: the place's own number, unless it lies
 * within an explicit transaction.
 */
enum err reader_positions_keep(
    const struct reader_positions *, const char *place, int64_t *number);

#endif
