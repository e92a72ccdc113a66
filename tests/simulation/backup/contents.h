/*
 * contents - the model of what a store has.
 *
 * A run has at most 64 events, so a set of them is a word.  A commit never
 * changes, and has all that is replicated as it is afterwards.  Segments are a
 * node's own.
 */
#ifndef TESTS_SIMULATION_BACKUP_CONTENTS_H
#define TESTS_SIMULATION_BACKUP_CONTENTS_H

#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/maintenance/continuous_backup/batch.h"
#include "store/maintenance/continuous_backup/catalog.h"
#include "tests/simulation/backup/threads.h"

#define MAX_SEGMENTS 8

typedef uint64_t event_set;

struct commit {
	const struct commit *previous;
	struct commit_mark mark;
	struct backup_state state;
	struct position_range lost; /* by the last restore */
	event_set events, deleted, erased;
	event_set unlisted; /* erased, and not yet in a list of the catalog */

	/* Only the invariants know these. */
	event_set erased_here; /* on this timeline */
	bool
	    has_passed_gap; /* a restore could not reach all that was shipped */
	event_set given_up; /* by restores to an earlier moment */
	event_set purged;   /* erased when the last purge was requested */
	int64_t purge_ms;
};

struct segment_model {
	uint64_t first, end;
	event_set events;
	event_set
	    data; /* the events that were not erased when it was written */
};

/* Also what a snapshot has. */
struct contents {
	const struct commit *last;
	struct segment_model segments[MAX_SEGMENTS];
	size_t n;
};

enum blob_kind { BLOB_SEGMENT, BLOB_SNAPSHOT, BLOB_ERASURES };

/* The only chunk of a blob. */
struct chunk {
	enum blob_kind kind;
	event_set events; /* of a segment, or of a list of erasures */
	event_set data;   /* what a purge would have to reach */
	struct contents snapshot;
};

/* The commit after another, or the first.  Change it before anybody has it. */
struct commit *commit_new(const struct commit *previous, const struct host *);

/* Add an event, unless the run has had all. */
void commit_append(struct commit *);

/* Leave the timeline, as backup_state_fork() does. */
void commit_fork(struct commit *, enum backup_origin);

/* Whether the second is the first, or one of those before it. */
bool commit_includes(const struct commit *, const struct commit *earlier);

/* NULL: nobody has made it. */
const struct commit *commit_find(const struct commit_mark *);

/* The first that any store has made on a timeline, or NULL. */
const struct commit *commit_first_on(uint64_t timeline);

/* The last in a timeline's batches, or NULL. */
const struct commit *commit_shipped(uint64_t timeline);

/* Add the commits after a sequence to a batch. */
void commit_write(struct buf *, const struct commit *last, uint64_t after);

event_set events_between(uint64_t first, uint64_t end);

/* The position after the last of them that is not later than a time. */
uint64_t events_end_at(event_set, int64_t time);

/* One of them at random, or none. */
event_set events_pick(event_set);

/* Those that rewrites have left out so far, on any node. */
event_set events_scavenged(void);

/* The events that are in no segment yet. */
event_set contents_tail(const struct contents *);
void contents_close_segment(struct contents *);

/* Waste is what is deleted or erased; a rewrite leaves it out. */
bool segment_model_has_waste(
    const struct segment_model *, const struct commit *);
void segment_model_rewrite(struct segment_model *, const struct commit *);
struct segment segment_model_describe(const struct segment_model *);

/* These read the bucket at once.  NULL: the object is missing. */
const struct chunk *chunk_of(const struct blob *);
const struct stored_segment *segment_model_find(
    const struct catalog *, const struct segment_model *);

/*
 * What a stub can read: from its own object, or else from those that have its
 * positions now.
 */
event_set segment_model_read(const struct segment_model *);

/*
 * Make a file of a stub, with what it can read.  False: it has lost events that
 * nobody removed on purpose.
 */
bool segment_model_recall(struct segment_model *);

#endif
