/*
 * stores - lone nodes and small clusters, all with the same "backup_url".
 *
 * Replication is perfect and takes no time: the cluster's own simulation is
 * about that.
 */
#ifndef TESTS_SIMULATION_BACKUP_STORES_H
#define TESTS_SIMULATION_BACKUP_STORES_H

#include "store/maintenance/continuous_backup/retention.h"
#include "store/maintenance/continuous_backup/watch.h"
#include "tests/simulation/backup/contents.h"
#include "tests/simulation/backup/memory_bucket.h"

#define MAX_STORES   4
#define MAX_MEMBERS  3
#define WINDOW_TICKS DAY_TICKS /* "backup_days" */

/* A data folder. */
struct disk {
	struct contents contents; /* it is empty without a last commit */
	bool is_offloaded[MAX_SEGMENTS];
	struct run_ids ids;
	uint64_t journal_after; /* it has the commits after this sequence */
	int64_t purged;         /* the last request that the node has done */
};

/* What struct continuous_backup has: the memory of one run of the agent. */
struct agent {
	struct run_ids ids;
	int64_t started_ms;
	uint64_t held_timeline;
	bool must_sync, must_attach;
	struct batch head;
	uint64_t shipped; /* as told to journal_note_shipped() */
	const struct commit *caught_up;
	uint64_t snapshot_timeline, snapshot_sequence, snapshot_revision;
	struct standing standing;
	char obstacle[BUCKET_WHY_SIZE]; /* why it waits for a person, or days */
};

enum node_state {
	NODE_OFF,
	NODE_STARTING,
	NODE_WAITING, /* for a person, whom its obstacle tells what to do */
	NODE_SERVING
};

struct node {
	struct store *store;
	struct host host;
	char url[16];
	bool offloads; /* its setting */
	enum node_state state;
	struct disk disk;
	struct agent agent;
	struct thread starter, shipper, uploader;

	/* Only the invariants know these. */
	event_set relies_on; /* offloaded under a hold that has not ended */
	uint64_t held_timeline;
	uint64_t
	    original_of; /* a main line that this run had before any copy */
};

struct store {
	struct node nodes[MAX_MEMBERS];
	size_t n; /* 0: there is no such store */
	struct node *master;
	uint64_t tenure;
};

extern struct store stores[MAX_STORES];

#define EACH_STORE(s) \
	for (struct store *s = stores; s < stores + MAX_STORES; s++)
#define EACH_NODE(v, s) \
	for (struct node *v = (s)->nodes; v < (s)->nodes + (s)->n; v++)

/* With empty disks, and switched off.  NULL: there are too many. */
struct store *store_new(size_t members, bool offloads);

/* It is gone for good, with its disks. */
void store_destroy(struct store *);

/* Switch on those of its nodes that are off, or wait for a person. */
void store_start(struct store *);
void store_kill(struct store *);

/* The member with the newest commit; NULL if all are empty. */
struct node *store_most_advanced(struct store *);

/* Choose a master anew, if most members serve. */
void store_elect(struct store *);

/* A new commit of the master, which all members that serve have at once. */
struct commit *store_commit(struct store *);

void node_start(struct node *);
void node_kill(struct node *);

/* Kill it, and give it a copy of a disk; NULL: an empty one. */
void node_replace_disk(struct node *, const struct disk *);

/* Replace its store, but not the rest of its folder. */
void node_adopt(struct node *, const struct contents *);

/* False: a stub cannot be read, as in segment_model_recall(). */
bool node_recall(struct node *, size_t segment);
bool node_rewrite(struct node *);

/* How many of its oldest segments it wants to have offloaded. */
size_t node_count_excess(const struct node *, size_t segments);

/* As backup_task_claimant() and backup_task_note_held(). */
struct claimant node_claimant(struct node *, const struct backup_state *);
void node_note_held(struct node *, uint64_t timeline);

/* The threads, which take the node.  See the files of these names. */
void starter_run(void *);
void shipper_run(void *);
void uploader_run(void *);

#endif
