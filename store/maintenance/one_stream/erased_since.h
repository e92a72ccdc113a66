/*
 * erased_since - which events of a backup's stream the node has erased.
 *
 * The backup may not know: it is a folder, or the erasure is not shipped yet.
 * And the node may have scavenged the erased event.  So every record counts:
 * erased events that the node still has, the ids that it has shipped or is
 * about to, and $erasures.  Ids also find the erased copies of an earlier
 * restore.  The same records say which fields an event has lost.
 */
#ifndef STORE_MAINTENANCE_ONE_STREAM_ERASED_SINCE_H
#define STORE_MAINTENANCE_ONE_STREAM_ERASED_SINCE_H

#include "lib/buf.h"
#include "store/events/event_record.h"

struct json_t;
struct repository;
struct saved_stream;
struct store;

struct erased_since {
	struct store *store;
	const struct saved_stream *saved;
	struct slice source, target; /* streams */
	struct repository *backup;   /* that is restored; NULL: a folder */
	struct repository *own; /* the node's, if that is another; or NULL */

	/* Some were erased by a tag or as copies, and nothing says which. */
	bool is_in_doubt;

	/* Private, and zero at first. */
	struct buf ids, numbers; /* sorted */
	uint64_t all_before;     /* a position */
	struct json_t *lists;    /* of fields, by the bytes of an id */
	struct json_t *records;  /* of fields, from $erasures */
	bool has_partial;        /* a stored event has lost fields */
};

/*
 * Find them, anew at each call.  The errors of a transaction, and those of
 * backup, whose sentence is empty unless it has failed.
 */
enum err erased_since_load(struct erased_since *);

/* Whether an event of the saved stream is among them. */
bool erased_since_has(const struct erased_since *, const struct event *);

/*
 * Replace the contents of a buf by the list of fields that such an event has
 * lost (store/events/field_erasure.h); empty: none.  The errors of a
 * transaction, and the buf's.
 */
enum err erased_since_fields(
    const struct erased_since *, const struct event *, struct buf *list);

void erased_since_fini(struct erased_since *);

#endif
