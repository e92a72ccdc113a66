/*
 * uploader - the job for all that is large or rare in a continuous backup.
 *
 * It goes round the tasks of task.h.  Each returns at once if it has nothing to
 * do, and explains its errors in the repository's why.
 */
#ifndef CLUSTER_AGENT_CONTINUOUS_BACKUP_UPLOADER_H
#define CLUSTER_AGENT_CONTINUOUS_BACKUP_UPLOADER_H

#include <time.h>

#include "cluster-agent/continuous_backup/task.h"
#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/bdb/segments/segment_array.h"
#include "store/maintenance/continuous_backup/scrub.h"
#include "store/maintenance/continuous_backup/retention.h"

struct uploader {
	struct continuous_backup *backup;
	struct repository *repository;
	struct env *env;
	const struct conf *conf;

	/* As of this round. */
	struct backup_state state;
	struct batch head;
	bool ships;      /* this node has attached to the state's timeline */
	bool has_worked; /* so the next round follows at once */

	struct segment_array segments; /* the store's */
	bool *is_offloaded;            /* for each of them */
	size_t noffloaded, nexcess;
	struct catalog catalog; /* its revision is 0 after a failure */
	int64_t sync_ms;        /* when it is next checked */
	int64_t leapt_ms;       /* since when the clock is months ahead; or 0 */
	bool has_garbage;       /* a sweep is due */
	struct timespec
	    repaired; /* the list of damaged segments, when it was */

	struct scrub scrub;
	int64_t compared;     /* when it was made, in ticks */
	int64_t review_ms;    /* when its flaws are next looked at */
	int64_t drilled;      /* the end of the last drill that it has heeded */
	int64_t compared_for; /* the last request for a purge before it */

	int64_t purging; /* the request for which the journal was rotated */
	uint64_t purge_sequence; /* the last commit before that */
	int64_t purge_ms;        /* when one that waits looks again */
};

/* The job's argument is the struct continuous_backup. */
enum err uploader_step(struct background_job *);
void uploader_finish(struct background_job *);

/* A catalog_edit_f: have this node hold the segments that it needs. */
enum err uploader_hold(struct catalog *, void *uploader);

/* The same, and then drop what has expired. */
enum err uploader_sync(struct catalog *, void *uploader);

/* Take an array that tbl_segments_list() has filled as the store's. */
void uploader_set_segments(struct uploader *, struct segment_array *);

/* Update the catalog, and keep it. */
enum err uploader_edit(struct uploader *, catalog_edit_f *, void *arg);

/* segments.c */
size_t uploader_find_missing(const struct uploader *); /* segments.n: none */
enum err uploader_upload(struct uploader *);
enum err uploader_offload(struct uploader *);
enum err uploader_recall(struct uploader *); /* without a catalog */
enum err uploader_repair(struct uploader *);

/*
 * snapshots.c.  The first takes one now, and has then edit the catalog, with
 * the uploader as its argument, in the update that adds it.
 */
enum err uploader_take_snapshot(struct uploader *, catalog_edit_f *then);
enum err uploader_snapshot(struct uploader *);
enum err uploader_sweep(struct uploader *);
enum err uploader_expire(struct catalog *, void *uploader);
struct retention uploader_retention(struct uploader *);

/* scrub.c */
enum err uploader_scrub(struct uploader *);

/* False while old snapshots and commits may be all that has some events. */
bool uploader_may_expire(const struct uploader *);

/*
 * The same for the purge that is requested.  ERR_BEHIND: the backup has yet to
 * be compared.  ERR_CONFLICT: it takes a person.
 */
enum err uploader_permit_purge(struct uploader *);

/* inheritance.c */
enum err uploader_inherit_erasures(struct uploader *);

/* purging.c */
enum err uploader_purge_node(struct uploader *);
enum err uploader_purge_backup(struct uploader *);

#endif
