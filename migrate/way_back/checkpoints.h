/*
 * checkpoints - where a reader of this store resumes on the old server.
 *
 * That is behind the last record there that it has handled, and before which
 * nothing is pending.  So it may see events again, but misses none.  The search
 * begins near that record, and reads as far back as events can have overtaken
 * each other: its cost does not depend on the size of the store.
 */
#ifndef MIGRATE_WAY_BACK_CHECKPOINTS_H
#define MIGRATE_WAY_BACK_CHECKPOINTS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"
#include "migrate/kurrentdb/event_page.h"

struct ctl_http;
struct store;

struct peer_checkpoint {
	bool has_progress; /* else it reads from the start, and all is zero */
	int64_t number;    /* of the last entry to pass over; not in $all */

	/* In $all.  Each is a record's own position, as groups need it. */
	struct log_position position; /* of the last record to pass over */
	struct log_position start;    /* of the next; if there is none, that */
};

struct checkpoints {
	struct store *store;
	struct ctl_http *http;

	/* The last result in $all, where groups that have caught up agree. */
	bool has_last;
	int64_t last_next;
	struct peer_checkpoint last;
};

/*
 * For a reader that has handled all places of a feed below next.  Returns what
 * rpc_read_get() and handled_open() do; failures are reported.
 */
enum err checkpoints_translate(struct checkpoints *, struct slice feed,
    int64_t next, struct peer_checkpoint *);

/* As the old server's clients write it: 7, C:8/P:8, or "start". */
#define PEER_CHECKPOINT_SIZE 48
const char *checkpoints_print(char out[PEER_CHECKPOINT_SIZE], struct slice feed,
    const struct peer_checkpoint *);

/*
 * Translate and print the last place that a reader has handled, such as
 * $ce-order/12 or $all/C:1/P:1.  ERR_INVALID: it is none of this store's.  Else
 * as checkpoints_translate().
 */
enum err checkpoints_print_reader(
    struct checkpoints *, const char *reader, bool as_json);

#endif
