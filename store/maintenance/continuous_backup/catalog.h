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

/* A node whose store has some of those segments. */
struct holder {
	uint64_t timeline; /* 0: the slot is free */
	char url[CATALOG_URL_SIZE];
	uint64_t offloads; /* 1: it may have no other copy of them */
};

/* One chunk of the records of tbl_backup_list_erasures(). */
struct erasure_list {
	uint64_t revision; /* that added it */
	struct blob blob;
};

/* All zero at first. */
struct catalog {
	uint64_t store; /* see struct backup_state */
	uint64_t revision, epoch, last_timeline;
	struct timeline *timelines;
	struct snapshot *snapshots;
	struct stored_segment *segments;
	struct holder *holders;
	struct erasure_list *erasures;
	size_t ntimelines, nsnapshots, nsegments, nholders, nerasures;
	char etag[BUCKET_ETAG_SIZE];
};

/* Grow one of those arrays, and point to the new item. */
#define CATALOG_ADD(c, list)                                                  \
	((c)->list =                                                          \
		xrealloc((c)->list, ((c)->n##list + 1) * sizeof(*(c)->list)), \
	    &(c)->list[(c)->n##list++])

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

/* Add a segment that nobody holds yet, unless one has this name. */
void catalog_add_segment(
    struct catalog *, const char *name, const struct blob *);

/* A random id that JSON can hold; never 0. */
uint64_t catalog_new_id(void);

#endif
