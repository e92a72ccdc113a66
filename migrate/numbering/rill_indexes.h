/*
 * rill_indexes - the index numbers of a source that is a Rill.
 *
 * Its $all has no links, so its indexes are fetched apart from the events
 * (numbering.h).  They wait in an unnamed file in the data folder until the
 * events have reached them.  Later events are numbered by counting, which is
 * right unless the source scavenges some before they are read; the next fetch
 * corrects that.  Versions before 0.4 are read as index_feeds.h says.
 *
 * Each function reports its failures.
 */
#ifndef MIGRATE_NUMBERING_RILL_INDEXES_H
#define MIGRATE_NUMBERING_RILL_INDEXES_H

#include <stdio.h>

#include "migrate/numbering/index_feeds.h"
#include "store/maintenance/export/numbering.h"

struct event_page;

struct rill_indexes {
	/* The caller sets these; the rest is zero. */
	struct index_sink sink;
	const char *folder;
	uint64_t from; /* entries below this position are known to be right */
	bool is_brief; /* fetch only the header, and count from the start */

	struct numbering_header header;
	bool is_old;     /* the source cannot export its indexes */
	bool is_stale;   /* counting may have gone wrong since the last fetch */
	int64_t next_ms; /* no fetch is due before */
	FILE *spool;
	struct numbering_queue queue;
};
void rill_indexes_fini(struct rill_indexes *);

/* Fetch the blocks that reach "from". */
enum err rill_indexes_fetch(struct rill_indexes *);

/* Move the sink's end past a page, and pass on the blocks below that. */
enum err rill_indexes_advance(struct rill_indexes *, const struct event_page *);

/* Whether to catch up now, given that the events have caught up. */
bool rill_indexes_is_due(const struct rill_indexes *);

/*
 * Fetch again, and pass on every entry below the sink's end; those events must
 * have been written.  If the source has no later event, the end becomes the
 * source's.
 */
enum err rill_indexes_catch_up(struct rill_indexes *);

/* For --verify: name the indexes that differ, and add to their count. */
enum err rill_indexes_compare(
    const struct migrate_context *, const struct selection *, uint64_t *differ);

#endif
