#include "config.h"

#include <assert.h>
#include <inttypes.h>

#include "cluster-agent/agent.h"
#include "cluster-agent/continuous_backup/stranded.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/logging/log.h"
#include "store/bdb/segments/segment_array.h"
#include "store/bdb/segments/segment_stub.h"
#include "store/bdb/tables/segments.h"
#include "store/maintenance/continuous_backup/fetcher.h"
#include "store/process/background_job.h"
#include "store/process/stats/backup_status.h"

struct stranded {
	bool is_clear; /* of stubs, and without the setting none are made */
	bool has_warned;
};

void
stranded_prepare(struct fetcher **out, const struct conf *conf)
{
	char why[BUCKET_WHY_SIZE];

	assert(conf->backup_url == NULL);
	if (fetcher_open(out, conf->data, conf, why) != ERR_OK)
		log_error("backup", "cannot read offloaded events: %s", why);
}

/* The bytes that only the bucket has. */
static enum err
count_offloaded(const struct agent *a, uint64_t *bytes)
{
	struct segment_array all = {0};
	const enum err e =
	    txn_run_once(a->env, TXN_READ, tbl_segments_list, &all);
	struct segment_stub stub;
	size_t i;

	for (*bytes = i = 0; e == ERR_OK && i < all.n; i++)
		if (segment_stub_find(a->conf->data, &all.items[i], &stub))
			*bytes += all.items[i].bytes;
	segment_array_fini(&all);
	return e;
}

enum err
stranded_step(struct background_job *job)
{
	struct stranded *s = background_job_state(job, sizeof(*s));
	const struct agent *a = job->arg;
	struct backup_status status = {.is_failing = !a->conf->copy};
	enum err e;

	if (a->conf->backup_url != NULL || s->is_clear)
		return ERR_OK;
	if ((e = count_offloaded(a, &status.offloaded_bytes)) != ERR_OK)
		return e;
	if ((s->is_clear = status.offloaded_bytes == 0)) {
		files_remove(a->conf->data, DATA_BACKUP_STATUS);
		return ERR_OK;
	}
	if (!s->has_warned)
		log_warn("backup",
		    "%" PRIu64 " bytes of this store's events were offloaded, "
		    "and only the bucket has them, but \"backup_url\" is not "
		    "set: set it again, and keep the bucket until "
		    "rill_offloaded_bytes is 0",
		    status.offloaded_bytes);
	s->has_warned = true;
	return backup_status_write(a->conf->data, &status) == 0 ? ERR_OK
								: ERR_IO;
}
