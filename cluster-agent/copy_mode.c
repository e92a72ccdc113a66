#include "config.h"

#include <string.h>

#include "cluster-agent/copy_mode.h"
#include "lib/config/conf.h"
#include "lib/files/copy_mark.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "store/bdb/continuous_backup/journal.h"
#include "store/maintenance/continuous_backup/fetcher.h"
#include "store/maintenance/continuous_backup/segment_transfer.h"

#define TOPIC "agent"

enum err
copy_mode_mark(const struct conf *conf)
{
	int error;

	if (!conf->copy) {
		copy_mark_admit_old_releases(conf->data);
		return ERR_OK;
	}
	if ((error = copy_mark_write(conf->data)) != 0) {
		log_error(TOPIC, "cannot mark %s as a copy: %s", conf->data,
		    strerror(error));
		return ERR_IO;
	}
	log_info(TOPIC,
	    "this node is a copy: it changes no backup, runs no connector, "
	    "joins no cluster and sends no telemetry. To make it a real store, "
	    "stop it, remove %s/" DATA_IS_COPY ", and start it without --copy "
	    "or the setting \"copy\"",
	    conf->data);
	return ERR_OK;
}

enum err
copy_mode_prepare(struct fetcher **out, const struct conf *conf)
{
	struct repository r = {.bucket.url = conf->backup_url};
	enum err e;

	*out = NULL;
	segment_transfer_clear(conf->data);
	journal_remove(conf->data);
	fetcher_remove_cache(conf->data);
	files_remove(conf->data, DATA_BACKUP_STATUS);
	if (conf->backup_url == NULL)
		return ERR_OK;
	if ((e = repository_open(&r, conf->backup_key_file)) != ERR_OK ||
	    (e = fetcher_start(out, &r, conf->data, conf)) != ERR_OK)
		log_error(TOPIC, "%s", r.bucket.why);
	repository_close(&r);
	return e;
}
