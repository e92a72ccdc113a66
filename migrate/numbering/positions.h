/*
 * positions - translates a position in another server's $all into one here.
 * Only gRPC can find the event at a position.
 */
#ifndef MIGRATE_NUMBERING_POSITIONS_H
#define MIGRATE_NUMBERING_POSITIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "migrate/kurrentdb/event_page.h"

struct reader_positions;

/* Read C:123/P:120, or a commit alone.  False: it is neither. */
bool positions_parse(struct log_position *, const char *text);

/*
 * Find the position here after the newest event before a position there, or at
 * it if that is seen; 0: none of them is here.  Events of system streams do not
 * count.  Returns what rpc_read_get() and transaction_read() do; failures are
 * reported.
 */
enum err positions_find(const struct reader_positions *, struct log_position,
    bool is_seen, int64_t *next);

#endif
