/*
 * saved_stream - what a stream of a scratch store showed, in a file beside it.
 *
 * A process has only one store.  So one process writes the file, and another
 * of the same program reads it, as often as it needs.
 */
#ifndef STORE_MAINTENANCE_ONE_STREAM_SAVED_STREAM_H
#define STORE_MAINTENANCE_ONE_STREAM_SAVED_STREAM_H

#include <stdio.h>

#include "store/maintenance/one_stream/backup_reach.h"
#include "store/maintenance/one_stream/stream_terms.h"

struct scratch_store;

struct saved_facts {
	int64_t moment;     /* in ticks; $maxAge counts from it */
	uint64_t end;       /* the position after the scratch store's events */
	uint64_t events;    /* that the stream showed */
	uint64_t stand_ins; /* for others, which a repair had given up */
	int64_t first;      /* the number of the first that it showed */
	int64_t oldest;     /* the earliest of their times */
	/* Its later erasures were listed in a continuous backup; and kept in
	 * rows. */
	bool lists_erasures, keeps_erasures;
	struct backup_reach reach; /* all zero for a folder */
};

/*
 * Write the file for a store that has been restored.  The errors of
 * scratch_store_read(), which include ERR_DISK_FULL and ERR_IO for the file.
 */
enum err saved_stream_write(struct scratch_store *, struct slice stream);

struct saved_stream {
	struct saved_facts facts;
	struct stream_terms terms;

	/* Private. */
	FILE *file;
	off_t events_at;
	struct buf record;
};

/* dir is the scratch store's.  ERR_IO.  Close it in either case. */
enum err saved_stream_open(struct saved_stream *, const char *dir);
void saved_stream_close(struct saved_stream *);

/*
 * Read the first event, or the next.  It is borrowed until the next call.
 * ERR_NO_EVENT: there is none.  ERR_IO, ERR_NO_MEMORY.
 */
enum err saved_stream_first(struct saved_stream *, struct event *);
enum err saved_stream_next(struct saved_stream *, struct event *);

#endif
