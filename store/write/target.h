/*
 * target - a stream that is written to: its record as it is worked on, and the
 * event ids that it knows.
 *
 * A stream knows every id that was ever written to it.  Rill's own rules except
 * those of events that a soft deletion hid: when such an event comes again it
 * is written again, and from then on its id leads to the new one.  Which events
 * a deletion hid is seen by the ids in the stream's metastream: the metadata
 * event that recreates a deleted stream has an id made of the number from which
 * that continues.
 */
#ifndef STORE_WRITE_TARGET_H
#define STORE_WRITE_TARGET_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/guid.h"
#include "lib/slice.h"
#include "store/bdb/tables/streams.h"
#include "store/bdb/txn.h"

struct target {
	struct slice name;
	struct stream_record record;
	bool is_new;
	int64_t claimed; /* the ids of events up to this number are in the table
			    already */
};

/*
 * Read the record of a stream and lock it.  For a stream that does not exist,
 * prepare an empty record: see rows.h.
 */
enum err target_load(struct txn *, struct target *, struct slice name);

/*
 * ERR_NO_EVENT: at this time, in ticks, the event is hidden or scavenged.  It
 * needs no bucket: see time_runs_check_age().
 */
enum err target_check_shown(
    struct txn *, const struct target *, int64_t number, int64_t now);

/*
 * The number of the event with this id.  ERR_NO_EVENT: the stream does not
 * know it.
 */
enum err target_find_id(
    struct txn *, const struct target *, const struct guid *, int64_t *number);

/* The same, but a soft deletion makes no difference. */
enum err target_find_any_id(
    struct txn *, const struct target *, const struct guid *, int64_t *number);

/*
 * The id of the metadata event that recreates a deleted stream, with numbers
 * from this one on.
 */
struct guid target_recreate_id(int64_t from);

/* Whether the stream was recreated with the event of this number. */
enum err target_began_at(
    struct txn *, const struct target *, int64_t number, bool *began);

#endif
