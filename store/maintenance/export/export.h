/*
 * export - all that a store, or one stream of it, holds, as lines of text.
 *
 * The lines are those of event_line.h: first the streams that have no events
 * left, then the events in the order of $all, and last the consumer groups, see
 * store/groups/export.h. Reads are snapshots of some hundred events each.
 * Nothing may be scavenged meanwhile, or events would be missing between
 * others.
 *
 * The whole export of a store that was moved in also has the lines of
 * numbering.h among its events.
 *
 * It goes past damage, with the stand-ins of stand_ins.h.
 */
#ifndef STORE_MAINTENANCE_EXPORT_EXPORT_H
#define STORE_MAINTENANCE_EXPORT_EXPORT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"
#include "store/events/name.h"

struct buf;
struct entry;
struct store;
struct txn;

/*
 * A body of transaction_read(): print the lines of the streams behind a name,
 * in the order of names, that have no events left; some hundred streams are
 * looked at.
 */
struct export_names {
	struct buf *lines;               /* gets them, and nothing else */
	struct slice after;              /* empty: from the first on */
	char last[STREAM_MAX_META_NAME]; /* out: the last one; not after's */
	size_t last_len;
	size_t looked_at;
	bool is_over; /* there are no more */
};
enum err export_empty_streams(struct txn *, void *names);

/* Called with some whole lines.  An error ends the export, which returns it. */
typedef enum err export_write_f(void *arg, struct slice lines);

struct export
{
	export_write_f *write;
	/* Gets the stand-in for each event that cannot be read. */
	void (*on_lost)(void *arg, const struct entry *);
	void *arg;
	struct slice stream; /* and its metastream; empty: everything */

	/* How far it is; write may look. */
	uint64_t events;   /* events written */
	uint64_t position; /* of the next one to look at */
	uint64_t end;      /* events from this position on are left out */
	uint64_t
	    stand_ins; /* among the events, also those that the store has */

	/* What damage has cost; the export is complete if all are 0. */
	uint64_t lost_events, lost_groups;
	uint64_t lost_blocks; /* of numbering.h */
};

#define EXPORT_WINDOW ((size_t)1 << 19) /* for a struct stand_ins */

/*
 * Export.  ERR_NO_STREAM: neither the stream nor its metastream was ever
 * written.  ERR_NO_MEMORY, the error of write, or those of txn.h.
 */
enum err export_run(struct store *, struct export *);

#endif
