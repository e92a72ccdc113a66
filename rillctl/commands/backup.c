/*
 * backup - rillctl backup and restore, with a backup in a folder.
 */
#include "config.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/files.h"
#include "lib/files/lifespan.h"
#include "lib/shell_word.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "rillctl/client/store.h"
#include "rillctl/client/store_reader.h"
#include "rillctl/commands/commands.h"
#include "rillctl/commands/findings.h"
#include "rillctl/options/args.h"
#include "rillctl/terminal/report.h"
#include "store/audit/record.h"
#include "store/maintenance/backup/backup.h"
#include "store/maintenance/backup/manifest.h"
#include "store/maintenance/backup/restore.h"
#include "store/maintenance/continuous_backup/both_kinds.h"
#include "store/maintenance/verify.h"
#include "store/process/ipc/control.h"
#include "store/process/store.h"

#define PATIENCE_MS 2000

/* A backup that is being made. */
struct making {
	struct backup b;
	struct ctl_progress progress;
	struct control_hold *hold;
	struct store *store;
	bool as_json;
};

/* A backup_enter_f. */
static enum err
enter_store(void *arg, struct env **env)
{
	struct making *m = arg;

	return store_enter(m->store, store_deadline(m->store), env);
}

/* A backup_leave_f. */
static void
leave_store(void *arg, enum err e)
{
	struct making *m = arg;

	store_exit(m->store, e);
}

/*
 * A backup_progress_f.  The agent no longer keeps its logs, or the store is to
 * be recovered: stop.
 */
static bool
show_backup(void *arg, const struct backup *b)
{
	struct making *m = arg;
	bool checks = b->checked > 0;
	uint64_t done = checks ? b->checked : b->bytes;

	m->progress.what = checks ? "MiB checked" : "MiB";
	ctl_progress_show(&m->progress, b->done, b->total, done >> 20);
	return control_is_held(m->hold) && store_is_open(m->store) &&
	       store_vouched(m->store);
}

static void
print_damage(void *arg, const char *sentence)
{
	struct making *m = arg;

	ctl_progress_end(&m->progress);
	ctl_text_fail(0, "%s", sentence);
}

static int
report_backup(struct making *m, enum err e)
{
	const struct backup *b = &m->b;
	json_t *result;

	ctl_progress_end(&m->progress);
	if (e != ERR_OK)
		return ctl_text_fail(ctl_backup_exit(e), "%s", b->why);
	result =
	    json_pack("{s:b, s:I, s:o*, s:o*}", "isIncrement", b->is_increment,
		"bytes", (json_int_t)b->bytes, "folder", json_string(b->dir),
		"reason", b->why[0] == '\0' ? NULL : json_string(b->why));
	ctl_report_backup(result, m->as_json);
	/* A cron job discards the other output. */
	if (b->has_kept && !isatty(STDOUT_FILENO))
		ctl_text_fail(0, "%s", b->why);
	json_decref(result);
	return EX_OK;
}

/* For the list of problems.  An agent of 0.5 refuses a note with an error. */
static void
tell_agent(
    const struct making *m, const struct conf *conf, int64_t begun, enum err e)
{
	json_t *note = json_pack("{s:s, s:I, s:b, s:I, s:o*}", "command",
	    "note_backup", "begun", (json_int_t)begun, "isIncrement",
	    m->b.is_increment, "bytes", (json_int_t)m->b.bytes, "error",
	    e != ERR_OK ? audit_text(slice_str(m->b.why)) : NULL);
	struct control_call call = {
	    .dir = conf->data, .request = note, .patience_ms = PATIENCE_MS};

	control_ask(&call);
	json_decref(call.result);
	json_decref(note);
}

static int
back_up(struct making *m, const struct conf *conf)
{
	int64_t begun = clock_now_ticks();
	enum err e = ctl_reader_open(&m->store, conf, CTL_STORE_TIMEOUT_MS);

	if (e != ERR_OK)
		return ctl_text_fail(EX_UNAVAILABLE, "%s", err_text(e));
	e = backup_run(&m->b);
	ctl_reader_close(&m->store);
	if (e == ERR_INVALID && files_have(m->b.dir, REPOSITORY_CATALOG) &&
	    !files_have(m->b.dir, MANIFEST_FILE))
		snprintf(m->b.why, sizeof(m->b.why),
		    "%s holds a continuous backup, which only a node writes "
		    "to: "
		    "choose a new or empty folder.",
		    m->b.dir);
	tell_agent(m, conf, begun, e);
	return report_backup(m, e);
}

/* Whether the folder lies in a backup that the settings name. */
static bool
is_configured_backup(const char *dir, const struct conf *conf)
{
	return (conf->backup_folder != NULL &&
		   (strcmp(dir, conf->backup_folder) == 0 ||
		       files_lie_within(dir, conf->backup_folder))) ||
	       (conf->backup_url != NULL &&
		   files_lie_within(dir, conf->backup_url));
}

/* Such a backup is still made: it may be copied elsewhere afterwards. */
static void
warn_if_misplaced(const char *dir, const char *data)
{
	const char *shortfall = lifespan_shortfall(dir, data);

	if (files_lie_within(dir, data))
		ctl_text_fail(0,
		    "warning: %s is inside the data folder, and would be lost "
		    "with it; back up to another disk",
		    dir);
	else if (shortfall != NULL)
		ctl_text_fail(0,
		    "warning: %s is %s; back up to a disk or a volume", dir,
		    shortfall);
}

int
ctl_backup(const struct ctl_args *args)
{
	const struct conf *conf = args->conf;
	struct making m = {.b = {.enter = enter_store,
			       .leave = leave_store,
			       .data = conf->data,
			       .full = args->full,
			       .on_progress = show_backup,
			       .on_damage = print_damage,
			       .arg = &m},
	    .as_json = args->json};
	int status = EX_UNAVAILABLE;

	m.b.dir = args->nwords == 1 ? args->words[0] : conf->backup_folder;
	if (m.b.dir == NULL)
		return ctl_text_fail(EX_USAGE,
		    "name a folder, or set \"backup_folder\" in rill.json");
	if (conf->copy && is_configured_backup(m.b.dir, conf))
		return ctl_text_fail(EX_CANTCREAT,
		    "this node is a copy, and %s belongs to the original; name "
		    "a new folder",
		    m.b.dir);
	warn_if_misplaced(m.b.dir, conf->data);
	if (ctl_store_hold(&m.hold, conf, "logs") == ERR_OK)
		status = back_up(&m, conf);
	control_release(&m.hold);
	return status;
}

static int
restore_folder(const struct ctl_args *args, const char *dir, const char *data)
{
	struct ctl_findings found = {.progress.what = "MiB",
	    .messages = args->json ? json_array() : NULL};
	struct verify v = {.on_fault = ctl_findings_add, .arg = &found};
	struct restore r = {.dir = dir,
	    .data = data,
	    .as_copy = args->copy,
	    .cache_bytes = (size_t)args->conf->cache_mb << 20,
	    .on_progress = ctl_findings_show_restore,
	    .verify = &v,
	    .arg = &found};
	enum err e = restore_run(&r);
	char at[CLOCK_TEXT_SIZE], remark[CLOCK_TEXT_SIZE + 10];
	char *word = shell_word(data);
	int status;

	ctl_progress_end(&found.progress);
	if (e == ERR_OK) {
		clock_print(at, r.at);
		snprintf(remark, sizeof(remark), ", as of %s", at);
		status = ctl_findings_print(
		    &v, remark, json_pack("{s:s}", "asOf", at));
		ctl_findings_tell_effects(&r, false);
		if (v.faults > 0)
			ctl_text_fail(0,
			    "the restored store is damaged: run `rillctl "
			    "repair --data %s`",
			    word);
	} else {
		status = ctl_text_fail(ctl_backup_exit(e), "%s", r.why);
	}
	free(word);
	json_decref(found.messages);
	return status;
}

/* As both_kinds_compare(), with the errors of restore_plan_make(). */
static enum err
compare_kinds(struct repository *r, const struct ctl_args *args)
{
	const char *key =
	    args->key != NULL ? args->key : args->conf->backup_key_file;
	struct restore_plan plan = {0};
	enum err e =
	    repository_open(r, key != NULL && key[0] != '\0' ? key : NULL);

	if (e == ERR_OK && (e = restore_plan_make(r, &plan)) == ERR_OK)
		e = both_kinds_compare(r, &plan);
	catalog_fini(&plan.catalog);
	repository_close(r);
	return e;
}

/* Of the two kinds of backup that a folder has. */
static int
restore_newer(const struct ctl_args *args, const char *data)
{
	const char *dir = args->words[0];
	struct repository r = {.bucket.url = dir};
	const enum err e = compare_kinds(&r, args);

	if (e == ERR_CONFLICT)
		return ctl_text_fail(EX_USAGE, "%s", r.bucket.why);
	if (e != ERR_OK && e != ERR_WRONG_VERSION && e != ERR_NO_EVENT)
		return ctl_text_fail(ctl_backup_exit(e),
		    "%s holds two backups, and the continuous one, which may "
		    "be the newer, cannot be read: %s To restore the other, "
		    "name %s/" MANIFEST_FILE ".",
		    dir, r.bucket.why, dir);
	ctl_text_fail(0,
	    "%s holds two backups; restoring the newer, which is %s", dir,
	    e == ERR_OK ? "the continuous one" : "that of `rillctl backup`");
	return e == ERR_OK ? ctl_restore_moment(args, data)
			   : restore_folder(args, dir, data);
}

/* The folder of a path that names a manifest, to be freed; else NULL. */
static char *
folder_of_manifest(const char *path)
{
	const char *slash = strrchr(path, '/');
	const char *name = slash != NULL ? slash + 1 : path;

	if (strcmp(name, MANIFEST_FILE) != 0 || strstr(path, "://") != NULL ||
	    files_have(path, "."))
		return NULL;
	return slash != NULL ? xstrndup(path, (size_t)(name - path))
			     : xstrdup(".");
}

int
ctl_restore(const struct ctl_args *args)
{
	const char *data = args->to != NULL ? args->to : args->conf->data;
	const char *from = args->words[0];
	const bool names_moment =
	    args->until != NULL || args->timeline != NULL || args->dry_run;
	const bool has_catalog = files_have(from, REPOSITORY_CATALOG);
	const bool is_of_stream =
	    args->nstreams > 0 || args->of_account != NULL;
	char *named = folder_of_manifest(from);
	const bool is_folder =
	    named != NULL || (!has_catalog && files_have(from, MANIFEST_FILE));
	const char *folder = named != NULL ? named : from;
	int status;

	if (is_of_stream)
		status = ctl_restore_stream(args, is_folder ? folder : NULL);
	else if (!names_moment && has_catalog &&
		 files_have(from, MANIFEST_FILE))
		status = restore_newer(args, data);
	else if (!is_folder &&
		 (names_moment || has_catalog || strstr(from, "://") != NULL))
		status = ctl_restore_moment(args, data);
	else if (names_moment)
		status = ctl_text_fail(EX_USAGE,
		    "%s has only one moment; --until, --timeline and --dry-run "
		    "are for a continuous backup",
		    from);
	else if (args->force)
		status = ctl_text_fail(
		    EX_USAGE, "--force needs --stream, or a continuous backup");
	else
		status = restore_folder(args, folder, data);
	free(named);
	return status;
}
