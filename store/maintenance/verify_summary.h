/*
 * verify_summary - what verify keeps in memory, so that it can read the tables
 * and the events each in their own order.
 *
 * It has 16 bytes for each stream whose id and name lead to each other, and
 * *covers* the events that the stream's record had then.  The position and the
 * id of a covered event are hashed into a bucket twice: added as the event has
 * them, and subtracted as the tables do.  Where a bucket comes to 0, they
 * agree.
 *
 * It only ever shows that something is right.  All else is looked up in the
 * tables, so a store that changes meanwhile costs time, but causes no fault.
 * Private to verify.
 */
#ifndef STORE_MAINTENANCE_VERIFY_SUMMARY_H
#define STORE_MAINTENANCE_VERIFY_SUMMARY_H

#include "store/bdb/tables/all.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/streams.h"

struct verify_summary;

/*
 * For the stream ids below next_id, as far as a quarter of the memory reaches,
 * and about so many events.  ERR_NO_MEMORY.
 */
enum err verify_summary_new(
    struct verify_summary **, uint64_t next_id, uint64_t events);

/* Accepts NULL inside. */
void verify_summary_free(struct verify_summary **);

/* First add the names, then the records.  False: it was not taken. */
void verify_summary_add_name(
    struct verify_summary *, uint64_t id, struct slice);
bool verify_summary_add_record(
    struct verify_summary *, struct slice name, const struct stream_record *);

/* Get a record, without its bytes and settings.  False: it has none. */
bool verify_summary_get(
    const struct verify_summary *, uint64_t id, struct stream_record *);

/* Whether it has the record of a stream with this id and name. */
bool verify_summary_has_stream(
    const struct verify_summary *, uint64_t id, struct slice name);

/*
 * A transaction may run again, so what it adds and subtracts counts only with
 * the commit that follows it.  Each try starts with begin.  ERR_NO_MEMORY.
 */
void verify_summary_begin(struct verify_summary *);
enum err verify_summary_commit(struct verify_summary *);

/* These ignore an event that is not covered, and the first then says false. */
bool verify_summary_add_event(
    struct verify_summary *, const struct all_row *, const struct guid *id);
void verify_summary_subtract_position(
    struct verify_summary *, const struct all_row *);
void verify_summary_subtract_id(struct verify_summary *, const struct id_row *);

/* In the end: whether all buckets are 0; whether a covered event's is not. */
bool verify_summary_is_balanced(const struct verify_summary *);
bool verify_summary_suspects(
    const struct verify_summary *, const struct all_row *);

#endif
