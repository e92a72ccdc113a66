/*
 * scavenge_report - what a pass of the scavenger did, for answers and files.
 *
 * The caller drops what is returned as JSON.
 */
#ifndef CLUSTER_AGENT_JOBS_SCAVENGE_REPORT_H
#define CLUSTER_AGENT_JOBS_SCAVENGE_REPORT_H

struct json_t; /* jansson's */
struct scavenge;
struct scavenger_pass;

/* "damaged" counts the streams that were skipped, and the indexes as one. */
struct json_t *scavenge_report(const struct scavenge *);

/* With the number of the "pass", its "id", and once it is over, its "error". */
struct json_t *scavenge_report_pass(const struct scavenger_pass *);

/* Why a pass that is over has not removed all, in a phrase.  NULL: it has. */
const char *scavenge_report_error(const struct scavenger_pass *);

#endif
