/*
 * catalog - what a repository has, and who needs it.
 *
 * It is one JSON object, which every node changes by compare-and-swap.  So no
 * blob is dropped while another node begins to rely on it.  Times are in ticks.
 */
#ifndef STORE_MAINTENANCE_CONTINUOUS_BACKUP_CATALOG_H
#define STORE_MAINTENANCE_CONTINUOUS_BACKUP_CATALOG_H

#include "store/bdb/segments/segment_file.h"
#include "store/maintenance/continuous_backup/blob.h"

#define CATALOG_MAX_HOLDERS 63
#define CATALOG_URL_SIZE    512

/*
 * 0.5 reads only the first, and drops the members that it does not know when it
 * writes.  Those are then 0.
 */
enum { CATALOG_FORMAT_0_5 = 1, CATALOG_FORMAT };

/* See main_line.h.  The numbers of these enums are stored. */
enum timeline_state {
	TIMELINE_UNRECORDED,
	TIMELINE_MAIN,
	TIMELINE_PENDING,    /* a fork that nobody has answered yet */
	TIMELINE_SIDE,       /* one that was answered, or not chosen */
	TIMELINE_SUPERSEDED, /* a fork has taken over from it */
	TIMELINE_DISPUTING   /* it has as good a claim as the main line */
};

/* What became of a superseded timeline's commits. */
enum handover {
	HANDOVER_UNRECORDED,
	HANDOVER_INHERITED, /* the main line has them all */
	HANDOVER_GIVEN_UP,  /* by a restore to an earlier moment */
	HANDOVER_INCOMPLETE
};

/* The history of a store, from its first backup or from a restore on. */
struct timeline {
	uint64_t id, parent; /* random; 0: it has no parent */
	uint64_t number;     /* for people */
	int64_t began, active;
	/* The oldest moment that it can restore, and the next position then. */
	int64_t since;
	uint64_t since_position;
	int64_t purged; /* the last request that its snapshots are later than */
	/* What the last restore before it began has lost; 0: not recorded. */
	uint64_t lost_first, lost_end;
	uint64_t seen;      /* as in struct backup_state */
	uint64_t last_list; /* of erasures, that its store had shipped before */
	/*
	 * If it has left its parent to a copy of its store: a commit that both
	 * have.  Otherwise 0.
	 */
	int64_t shared_time;
	uint64_t shared_position;

	uint64_t state;  /* enum timeline_state */
	uint64_t origin; /* enum backup_origin */
	/* The one that a fork would replace, and its newest batch then. */
	uint64_t predecessor, predecessor_batch;
	uint64_t is_upgraded; /* 1: no member of its store runs 0.5 */
	uint64_t pulse; /* counts while its store runs off the main line */

	/* Of the takeover, once it is superseded. */
	int64_t superseded;
	uint64_t final_batch, final_position;
	uint64_t handover; /* enum handover */
};

/* One that was superseded and deleted, to which a disk may be rolled back. */
struct dropped_timeline {
	uint64_t id, final_position;
};

/* A copy of the tables: see snapshot.h.  They are in the order of their age. */
struct snapshot {
	uint64_t timeline;
	uint64_t revision;           /* of the catalog, before it was begun */
	uint64_t batch;              /* the timeline's newest at that time */
	uint64_t sequence, position; /* of its last commit's mark */
	int64_t time;
	uint64_t segment_bytes; /* that it needs */
	struct blob blob;
};

/* They are in the order of their names. */
struct stored_segment {
	char name[SEGMENT_NAME_SIZE];
	struct blob blob;
	uint64_t holders;  /* a bit for each */
	uint64_t released; /* the revision in which one last let go */
};

/* A data folder that has some of those segments: see holds.h. */
struct holder {
	uint64_t timeline; /* 0: the slot is free */
	char url[CATALOG_URL_SIZE];
	uint64_t offloads;     /* 1: it may have no other copy of them */
	uint64_t folder, run;  /* see run_id.h */
	uint64_t is_displaced; /* 1: a twin took its hold while it ran */
};

/* One chunk of the records of tbl_backup_list_erasures(). */
struct erasure_list {
	uint64_t revision; /* that added it */
	struct blob blob;
	uint64_t timeline; /* that shipped it; 0: it applies to all */
	/*
	 * The revision of its store's list before it.  Two copies can ship on
	 * one timeline, and number their commits alike; this tells them apart.
	 */
	uint64_t previous;
	uint64_t sequence; /* a commit there that has them all; 0: unknown */
};

/* All zero at first. */
struct catalog {
	uint64_t format;
	uint64_t store;       /* see struct backup_state */
	uint64_t first_event; /* tbl_backup_first_event(); 0: not recorded */
	uint64_t revision, epoch, last_timeline;
	/*
	 * The highest position at which a timeline has begun, though it may be
	 * gone; and that when a person last chose the main line.
	 */
	uint64_t top_position, chosen_position;
	struct timeline *timelines;
	struct snapshot *snapshots;
	struct stored_segment *segments;
	struct holder *holders;
	struct erasure_list *erasures;
	struct dropped_timeline *dropped; /* the last ones, oldest first */
	size_t ntimelines, nsnapshots, nsegments, nholders, nerasures, ndropped;
	char etag[BUCKET_ETAG_SIZE];
};

/* Grow one of those arrays, and point to the new item. */
#define CATALOG_ADD(c, list)                                                  \
	((c)->list =                                                          \
		xrealloc((c)->list, ((c)->n##list + 1) * sizeof(*(c)->list)), \
	    &(c)->list[(c)->n##list++])

/* Remove the items of one of them for which a condition on the index holds. */
#define CATALOG_REMOVE_IF(c, list, i, condition)                  \
	do {                                                      \
		size_t kept = 0;                                  \
		for (i = 0; i < (c)->n##list; i++)                \
			if (!(condition))                         \
				(c)->list[kept++] = (c)->list[i]; \
		(c)->n##list = kept;                              \
	} while (0)

/* It is all zero afterwards. */
void catalog_fini(struct catalog *);

/*
 * ERR_NO_EVENT: the repository is empty.  ERR_CORRUPT: the catalog is damaged,
 * or it is missing while there are blobs.  After an error it is all zero.
 */
enum err catalog_load(struct repository *, struct catalog *);

/* Write an empty one for a store unless there is one, and load it. */
enum err catalog_create(struct repository *, struct catalog *, uint64_t store);

/*
 * Load it, change it, and write it unless that made no difference.  edit sees
 * the new revision, and explains its own errors.  It may run again, also after
 * its change has been written.  After an error the catalog is all zero.
 */
typedef enum err catalog_edit_f(struct catalog *, void *arg);
enum err catalog_update(
    struct repository *, struct catalog *, catalog_edit_f *, void *arg);

/* For an edit that adds a blob.  ERR_BUSY: a sweep may have deleted it. */
enum err catalog_admit(
    struct repository *, const struct catalog *, const struct blob *);

/* These borrow from the catalog until it changes.  NULL: there is none. */
struct timeline *catalog_timeline(const struct catalog *, uint64_t id);
struct timeline *catalog_numbered(const struct catalog *, uint64_t number);
struct snapshot *catalog_oldest(const struct catalog *, uint64_t timeline);
struct snapshot *catalog_newest(const struct catalog *, uint64_t timeline);
struct stored_segment *catalog_segment(
    const struct catalog *, const char *name);

/* The child of an ancestor from which a timeline descends, or which it is. */
struct timeline *catalog_heir(
    const struct catalog *, uint64_t ancestor, uint64_t id);

/* The oldest in this state. */
struct timeline *catalog_in_state(const struct catalog *, enum timeline_state);

/* Add a segment that nobody holds yet, unless one has this name. */
void catalog_add_segment(
    struct catalog *, const char *name, const struct blob *);

/* A random id that JSON can hold; never 0. */
uint64_t catalog_new_id(void);

#endif
