/*
 * groups - the settings and the progress of each consumer group.
 *
 *   key     1 | stream :: name
 *   value   next 8 | scan_at 8 | delivered 8 | acked 8 | in_flight 4 |
 *           waiting 4 | start 8 | changes 2 | created 6 |
 *           length of the stream's name v | settings
 *
 *   key     0 0 1 | stream :: name
 *   value   the other members of struct group_record v | Rill's own settings
 *
 * with v as varint.h says.  Versions before 0.4 do not see the second row.  A
 * group that has a filter has a 0 in front of its first key, where versions
 * that know no filters do not look.  messages.h and consumers.h have
 * the table's other rows.
 *
 * A place is a number of the stream or index, or a position in $all.
 *
 * The table came after layout 2: see backfill.h.
 */
#ifndef STORE_BDB_TABLES_GROUPS_H
#define STORE_BDB_TABLES_GROUPS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/rate.h"
#include "lib/varint.h"
#include "store/bdb/txn.h"
#include "store/events/name.h"
#include "store/settings/group.h"

/* The largest row that a walk along groups or messages can meet. */
#define GROUP_ROW_MAX (56 + VARINT_MOST + GROUP_SETTINGS_SIZE)

/*
 * Identifies a group: the two names with :: between them.  The stream of its
 * parked messages has a longer name, see parked.h.
 */
#define GROUP_KEY_MAX (STREAM_MAX_NAME - 32)
struct group_key {
	char raw[GROUP_KEY_MAX];
	size_t n;
	size_t stream_len; /* 0: not known yet */
	bool is_filtered;  /* its settings have a filter */
};

/* False: the names are too long together, or one of them is empty. */
bool group_key_make(struct group_key *, struct slice stream, struct slice name);
struct slice group_key_stream(const struct group_key *);
struct slice group_key_name(const struct group_key *);

/*
 * Below it, scan_at is not a time: messages are available now, and those that
 * were never delivered are scanned from the block of this number on.
 */
#define GROUP_SCAN_IS_TIME 1000000000000

struct group_record {
	int64_t next;       /* the place to resume reading from */
	int64_t scan_at;    /* ms since 1970: no message can be had sooner */
	uint64_t delivered; /* messages, each time */
	uint64_t acked;
	uint32_t in_flight, waiting; /* messages in blocks */
	int64_t start;               /* the first place that it wants */
	int64_t created;             /* ms since 1970 */
	uint16_t changes;            /* of its settings */
	struct group_settings settings;

	bool is_paused;
	bool is_replaceable; /* migrated, and not used or changed since */
	bool has_consumers;  /* consumers are connected: see consumers.h */
	bool has_progress;   /* a message is done, or it was repositioned */
	int64_t expires;     /* ms since 1970: nothing times out sooner */
	int64_t rewound;     /* the highest that next was before a rewind */
	int64_t pin_epoch; /* grows when any consumer may find other messages */
	int64_t checkpoint;    /* the place after the last checkpoint, */
	int64_t checkpoint_ms; /* when it was written, */
	int64_t finished;      /* and the messages that are done since */
	struct rate rate;      /* of deliveries; its window dates the record */
};

/*
 * Read a group, and lock it; the key gets its stream_len if it has none, and
 * whether it is filtered.  ERR_NO_EVENT: there is none.  ERR_TAKEN: there is
 * one whose names are divided in another way.  ERR_UNAVAILABLE: the table is
 * not there yet.  ERR_CORRUPT.
 */
enum err tbl_groups_get(
    struct txn *, struct group_key *, struct group_record *);
enum err tbl_groups_put(
    struct txn *, const struct group_key *, const struct group_record *);
enum err tbl_groups_delete(struct txn *, const struct group_key *);

/*
 * The next one whose key sorts after *k and begins with prefix, in the order of
 * keys, those with a filter last; k all zero: the first.  ERR_NO_EVENT: there
 * is none.
 *
 * No cursor stays open in between.  Outside of a transaction each cursor locks
 * by itself, and who held one while he read another could wait for a writer who
 * waits for the first: the library does not see that as a deadlock.
 */
enum err tbl_groups_next(struct txn *, struct slice prefix, struct group_key *k,
    struct group_record *);

#endif
