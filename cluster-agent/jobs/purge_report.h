/*
 * purge_report - how far the last purge has come: see "purge" in commands.h.
 *
 * Only purger.c uses it.
 */
#ifndef CLUSTER_AGENT_JOBS_PURGE_REPORT_H
#define CLUSTER_AGENT_JOBS_PURGE_REPORT_H

#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/bdb/tables/purge.h"

struct cluster_purge;
struct json_t; /* jansson's */
struct store_renewal;

struct purge_requests {
	struct purge_row row;
	struct purge_skips skips;
	struct backup_state backup;
	int64_t time; /* see tbl_purge_get_time() */
};

/* A txn_body_f for a struct purge_requests.  ERR_CORRUPT. */
enum err purge_report_read(struct txn *, void *requests);

/* A request's time, or null for 0.  The caller drops it. */
struct json_t *purge_report_time(int64_t request);

/*
 * The report on these n nodes, which were listed before the call.  The caller
 * drops *out.  The errors of a read.
 */
enum err purge_report_make(const struct store_renewal *,
    const struct cluster_purge *nodes, size_t n, struct json_t **out);

#endif
