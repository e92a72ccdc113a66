/*
 * erase - erasing one event, those of a stream, or those with a tag.
 *
 * They lose all their data and metadata, or only some fields.
 *
 * It works on any node: it reads there, and submits small changes to the master
 * (store/write/erasure.h).  Events that are appended meanwhile stay.
 *
 * It finds all events in the tables, also those that no reader is shown:
 * truncated, expired, or in a deleted stream.
 *
 * The last change writes $ErasureCompleted to $erasures.  If there are several,
 * the first writes $ErasureStarted, so that nothing is erased without a record.
 * If nothing is left to erase, nothing is written, unless chosen events of a
 * stream were scavenged: the record keeps the restore of that stream from
 * bringing them back.  docs/erasure.md says what these events hold.
 */
#ifndef STORE_MAINTENANCE_ERASURE_ERASE_H
#define STORE_MAINTENANCE_ERASURE_ERASE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/guid.h"
#include "lib/slice.h"
#include "store/write/erasure.h"

struct entry;
struct store;

/* One event, all of a stream, or all with a tag. */
struct erasure_choice {
	struct slice stream; /* empty: the tag decides */
	int64_t number;      /* EVENT_NUMBER_NONE: all of the stream */
	struct slice tag;
};

/* Two erasures that run at the same time may both count an event. */
struct erase_counts {
	uint64_t events, streams;
	uint64_t bytes;          /* of data and metadata */
	uint64_t already_erased; /* but none that lacks all of the fields */
};

/* Is shown each chosen event as it was, also one that was erased already. */
typedef void erase_each_f(void *arg, const struct entry *);

struct erase {
	struct erasure_choice choice; /* see erasure_is_allowed() */
	struct slice fields;        /* of field_erasure.h; empty: everything */
	struct slice login, reason; /* for the record; may be empty */
	bool is_dry_run;
	bool with_copies; /* what projections wrote is to be erased too */
	erase_each_f *each;
	void *arg;
	char id[GUID_TEXT_LEN + 1]; /* of its records; made unless it is set */
	struct erase_counts counts; /* out; after a failure, up to there */
	bool has_scavenged; /* out: some of a stream's chosen events are gone */
};

/*
 * Checks no right.  When it returns ERR_OK, this node has applied all of it.
 * After a failure a part may be erased, and it is safe to retry.
 *
 * ERR_NO_STREAM, ERR_NO_EVENT: the stream has never had any event, or none with
 * this number.  ERR_BEHIND: the index of the tag is not complete.
 * ERR_DELETED: $erasures is deleted for good.  Else as transaction_read(),
 * field_erasure_apply(), submit_catch_up() and submit_change().
 */
enum err erase_run(struct store *, struct erase *);

/*
 * Erase the copies that a run has led to, dry or not; all must be allowed. Each
 * change writes $CopiesErased.  A partition's result stream with nothing else
 * in it is deleted, so that a purge removes its name.  Errors as above.
 */
enum err erase_copies(struct store *, const struct erase *,
    const struct erasure_item *, size_t n);

/*
 * Erase the events that another store of the same origin has erased, and add
 * their number to *n.  records are as of tbl_backup_list_erasures(); events
 * that this store lacks are passed over.  Each change writes $ErasureInherited.
 * Errors as above.
 */
enum err erase_listed(struct store *, struct slice records, uint64_t *n);

#endif
