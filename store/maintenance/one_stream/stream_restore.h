/*
 * stream_restore - bringing a saved stream back into the running store.
 *
 * If the target still has all of the events, its metadata is changed to show
 * them, with their numbers and positions.  Otherwise they are appended as
 * copies, which keep their ids and get new numbers, positions and times.  What
 * is left of the originals is hidden.
 *
 * Nothing records how far it has come.  It finds the events that are there, so
 * a second call finishes the first, and a third writes nothing.  It works on
 * any node of a cluster, and checks no right.
 */
#ifndef STORE_MAINTENANCE_ONE_STREAM_STREAM_RESTORE_H
#define STORE_MAINTENANCE_ONE_STREAM_STREAM_RESTORE_H

#include "lib/err.h"
#include "lib/slice.h"

#define STREAM_RESTORE_WHY_SIZE 1600 /* a sentence with a stream's name */

struct repository;
struct saved_stream;
struct store;

struct stream_restore {
	struct store *store;
	struct slice source, target;     /* no system streams; may be equal */
	struct repository *backup, *own; /* as in erased_since.h */
	struct slice login;              /* for the record of an erasure */
	bool is_dry_run;
	bool is_forced; /* go on if it is in doubt which events were erased */
	void (*on_progress)(void *arg, uint64_t events); /* that are there */
	void *arg;

	/* What was read back from the store; in a dry run, what would be. */
	int64_t first;   /* the first event's number in the target */
	uint64_t copied; /* by this call */
	uint64_t shown;  /* the target's limits hide the others */
	uint64_t erased, partly_erased; /* wholly; only fields */
	uint64_t later;  /* numbers that the target has used since */
	bool are_copies; /* whichever call made them */
	bool sets_metadata;
	bool loses_tags; /* a tag rule covers the source, but not the target */
	char why[STREAM_RESTORE_WHY_SIZE]; /* a sentence, after any error */
};

/* What can be refused before the backup is read.  Errors as below. */
enum err stream_restore_check(struct stream_restore *);

/*
 * The saved stream must have events.  ERR_INVALID: it is refused, or somebody
 * else has written to the target meanwhile.  Else the errors of
 * submit_change(), transaction_read() and erased_since_load().
 */
enum err stream_restore_run(struct stream_restore *, struct saved_stream *);

#endif
