#include "config.h"

#include <stdio.h>
#include <sysexits.h>

#include "lib/terminal/text.h"
#include "rillctl/commands/continuous_backup.h"
#include "rillctl/commands/scratch.h"
#include "rillctl/options/args.h"

#define SILENT_MS 2000
#define WAIT_MS   60000

int
ctl_scratch_begin(
    struct ctl_scratch *c, const struct ctl_args *args, const char *data)
{
	struct scratch_folder *folder = &c->store.folder;
	int64_t wait_ms = SILENT_MS;
	enum err e;

	*c = (struct ctl_scratch){.found.progress.what = "MiB",
	    .verify = {.on_fault = ctl_findings_add, .arg = &c->found}};
	c->store.request = (struct point_in_time){.conf = args->conf,
	    .restore = {.on_progress = ctl_findings_show_restore,
		.verify = &c->verify,
		.arg = &c->found}};
	if (!ctl_restore_read_target(&c->store.plan.target, args))
		return EX_DATAERR;
	c->store.plan.may_unerase = c->store.plan.may_lose_segments =
	    args->force;
	folder->data = data;
	folder->parent = ctl_args_or_variable(args->to, "TMPDIR");
	while ((e = scratch_folder_claim(folder, wait_ms)) == ERR_BUSY) {
		ctl_text_fail(0, "waiting for another drill or restore to end");
		wait_ms = WAIT_MS;
	}
	if (e != ERR_OK)
		return ctl_text_fail(EX_CANTCREAT, "%s", folder->why);
	scratch_folder_guard(folder);
	return EX_OK;
}

enum err
ctl_scratch_restore(
    struct ctl_scratch *c, const struct ctl_args *args, const char *folder)
{
	struct scratch_store *s = &c->store;
	enum err e;

	if ((s->request.restore.dir = folder) == NULL) {
		s->request.repository = &c->repository;
		if ((e = ctl_repository_open(&c->repository, args, 0)) !=
		    ERR_OK) {
			snprintf(s->why, sizeof(s->why), "%s",
			    c->repository.bucket.why);
			return e;
		}
	}
	e = scratch_store_restore(s);
	ctl_progress_end(&c->found.progress);
	return e;
}

int
ctl_scratch_end(struct ctl_scratch *c, int status)
{
	json_decref(c->found.messages);
	catalog_fini(&c->store.plan.catalog);
	repository_close(&c->repository);
	return scratch_folder_release(&c->store.folder) == ERR_OK
		   ? status
		   : ctl_text_fail(EX_CANTCREAT, "%s", c->store.folder.why);
}
