/*
 * rill_indexes - the index numbers of a source that is a Rill.
 *
 * Its $all has no links, so its indexes are fetched apart from the events
 * (numbering.h).  They wait in an unnamed file in the data folder until the
 * events have reached them.  Later events are numbered by counting, which is
 * right unless the source scavenges some before they are read; the next fetch
 * corrects that.  Versions before 0.4 are read as index_feeds.h says.
 *
 * Each function tells the user why it fails.
 */
#ifndef MIGRATE_NUMBERING_RILL_INDEXES_H
#define MIGRATE_NUMBERING_RILL_INDEXES_H

#include <stdio.h>

#include "migrate/numbering/index_feeds.h"
#include "store/maintenance/export/numbering.h"

struct ctl_part;

struct ctl_rill_indexes {
	/* The caller sets these; the rest is zero. */
	struct ctl_index_sink sink;
	const char *folder;
	uint64_t from; /* entries below this position are known to be right */

	struct numbering_header header;
	bool is_old;     /* the source cannot export its indexes */
	bool is_stale;   /* counting may have gone wrong since the last fetch */
	int64_t next_ms; /* no fetch is due before */
	FILE *spool;
	struct numbering_queue queue;
};
void ctl_rill_indexes_fini(struct ctl_rill_indexes *);

/* Fetch the blocks that reach "from". */
enum err ctl_rill_indexes_fetch(struct ctl_rill_indexes *);

/* Move the sink's end past a page, and pass on the blocks below that. */
enum err ctl_rill_indexes_advance(
    struct ctl_rill_indexes *, const struct ctl_part *);

/* Whether to catch up now, given that the events have caught up. */
bool ctl_rill_indexes_is_due(const struct ctl_rill_indexes *);

/*
 * Fetch again, and pass on every entry below the sink's end; those events must
 * have been written.  If the source has no later event, the end becomes the
 * source's.
 */
enum err ctl_rill_indexes_catch_up(struct ctl_rill_indexes *);

/* For --verify: name the indexes that differ, and add to their count. */
enum err ctl_rill_indexes_compare(
    const struct ctl_context *, const struct ctl_choice *, uint64_t *differ);

#endif
