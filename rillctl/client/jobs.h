/*
 * jobs - a node's long jobs, from its data folder or from its /metrics.
 */
#ifndef RILLCTL_CLIENT_JOBS_H
#define RILLCTL_CLIENT_JOBS_H

#include "lib/slice.h"
#include "store/process/job_progress.h"

struct ctl_remote;
struct json_t; /* of jansson */

/*
 * An array with "kind", "percent" and "secondsLeft", which may be null, for
 * each running job.  The caller releases it.
 */
struct json_t *ctl_jobs_in_folder(const char *dir);
struct json_t *ctl_jobs_in_metrics(struct slice metrics);

/* Print such an array as lines of `rillctl status`. */
void ctl_jobs_print(const struct json_t *);

/*
 * Ask a node that has answered before; the remote keeps its last response.  If
 * the node does not say, the job counts as not running.
 */
struct job_status ctl_jobs_ask(const struct ctl_remote *, enum job_kind);

/* End a terminal's line of progress with the job's percentage and time left. */
void ctl_jobs_draw(struct job_status);

#endif
