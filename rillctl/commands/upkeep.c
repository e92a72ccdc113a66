#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "rillctl/client/http.h"
#include "rillctl/client/store.h"
#include "rillctl/client/store_reader.h"
#include "rillctl/commands/commands.h"
#include "rillctl/commands/findings.h"
#include "rillctl/options/args.h"
#include "rillctl/terminal/progress.h"
#include "rillctl/terminal/report.h"
#include "rillctl/terminal/text.h"
#include "store/bdb/env.h"
#include "store/bdb/recovery/log_check.h"
#include "store/bdb/page_check.h"
#include "store/events/name.h"
#include "store/maintenance/backup/backup.h"
#include "store/maintenance/backup/manifest.h"
#include "store/maintenance/backup/restore.h"
#include "store/maintenance/convert/convert.h"
#include "store/maintenance/import/import.h"
#include "store/maintenance/repository/fetcher.h"
#include "store/maintenance/verify.h"
#include "store/process/custody.h"
#include "store/process/ipc/control.h"
#include "store/process/store.h"

#define GRACE_MS    1000
#define PATIENCE_MS 2000

/* A verify_progress_f. */
static void
show_rows(void *arg, const struct verify *v)
{
	struct ctl_findings *f = arg;

	ctl_progress_show(&f->progress, v->rows, v->all, v->rows);
}

/* This comes first, since a damaged page that the library reads stops a node.
 */
static void
check_checksums(const char *dir, bool is_in_use, struct verify *v)
{
	uint64_t page;
	enum table t;
	enum err e;
	char *path;

	for (t = 0; t < tables_count(); t++) {
		path = xasprintf("%s/%s", dir, tables_kind(t)->file);
		if ((e = page_check_file(path, is_in_use, &page)) ==
		    ERR_CORRUPT)
			verify_fault(v, PAGE_CHECK_DAMAGE ".", path, page);
		else if (e != ERR_OK && errno == EIO)
			verify_fault(v, "%s: %s.", path, strerror(errno));
		free(path);
	}
}

static void
check_log_end(const char *dir, struct verify *v)
{
	char why[LOG_CHECK_WHY_SIZE];

	if (log_check_whole(dir, why) == ERR_CORRUPT)
		verify_fault(v, "%s.", why);
}

static void
advise_on_damage(const struct conf *conf)
{
	fflush(stdout);
	if (conf->cluster == NULL)
		ctl_text_fail(
		    0, "to recover, stop the node and run `rillctl repair`");
	else
		ctl_text_fail(0,
		    "to recover, make sure that all other nodes are up and in "
		    "the cluster, stop this one, run `mv %s %s.failed`, and "
		    "start it again: it will copy the store from them. If no "
		    "other node has a sound store, stop this one and run "
		    "`rillctl repair`",
		    conf->data, conf->data);
}

static enum err
verify_in_use(const struct conf *conf, struct verify *v)
{
	struct store *st;
	enum err e;

	check_checksums(conf->data, true, v);
	if (v->faults > 0)
		return ERR_OK;
	if ((e = ctl_reader_open(&st, conf, CTL_STORE_TIMEOUT_MS)) == ERR_OK) {
		e = verify_store(st, v);
		ctl_reader_close(&st);
	}
	if (e != ERR_UNAVAILABLE || v->rows > 0)
		return e;
	/* The agent may be refusing to recover the store. */
	check_log_end(conf->data, v);
	return v->faults > 0 ? ERR_OK : e;
}

/*
 * Nobody else uses the store.  So if it cannot be opened or read, and neither
 * memory nor room on the disk is short, something in it is damaged or missing.
 */
static enum err
blame_store(struct verify *v, enum err e, const char *fault)
{
	if (e != ERR_IO && e != ERR_RECOVERY && e != ERR_CORRUPT)
		return e;
	verify_fault(v, "%s", fault);
	return ERR_OK;
}

/* Only the converter reads an older layout, so a converted copy is checked. */
static enum err
verify_old_store(const struct env_options *o, struct verify *v)
{
	struct convert trial = {.dir = o->dir,
	    .mode = CONVERT_TRIAL,
	    .cache_bytes = o->cache_bytes,
	    .verify = v};
	const enum err e = convert_run(&trial);

	if (e != ERR_OK && e != ERR_CORRUPT) {
		ctl_text_complain(trial.why);
		return e;
	}
	if (e == ERR_CORRUPT && v->faults == 0)
		verify_fault(v, "%s", trial.why);
	return ERR_OK;
}

/* In the agent's place, this process fetches offloaded events. */
static enum err
verify_with_backup(
    const struct conf *conf, const struct env_options *o, struct verify *v)
{
	struct repository r = {.bucket.url = conf->backup_url};
	struct fetcher *fetcher = NULL;
	enum err e;

	if (conf->backup_url != NULL &&
	    (repository_open(&r, conf->backup_key_file) != ERR_OK ||
		fetcher_start(&fetcher, &r, conf->data, conf) != ERR_OK))
		ctl_text_complain(r.bucket.why);
	e = verify_closed(o, v);
	fetcher_stop(&fetcher);
	repository_close(&r);
	return e;
}

/* No agent runs: take its place while the store is checked. */
static enum err
verify_alone(const struct conf *conf, struct custody *c, struct verify *v)
{
	struct env_options o = {.dir = conf->data,
	    .cache_bytes = (size_t)conf->cache_mb << 20,
	    .recover = true,
	    .sync = true};
	enum err e;

	if ((e = custody_seize(c, GRACE_MS)) != ERR_OK)
		return e;
	if (convert_is_needed(conf->data))
		return verify_old_store(&o, v);
	check_checksums(conf->data, false, v);
	check_log_end(conf->data, v);
	if (v->faults > 0 || !verify_tables_exist(conf->data, v))
		return ERR_OK;
	e = verify_with_backup(conf, &o, v);
	return blame_store(v, e,
	    v->is_recovered
		? "A table cannot be read to its end."
		: "The store cannot be recovered: its log, or a table's file, "
		  "is damaged or missing.");
}

int
ctl_verify(const struct ctl_args *args)
{
	const struct conf *conf = args->conf;
	struct ctl_findings found = {.progress.what = "events"};
	struct verify v = {.on_fault = ctl_findings_add,
	    .on_progress = show_rows,
	    .arg = &found};
	struct custody *c;
	bool alone;
	int status;
	enum err e;

	if (custody_open(&c, conf->data) != ERR_OK)
		return ctl_text_fail(
		    EX_NOINPUT, "%s: %s", conf->data, strerror(errno));
	found.messages = args->json ? json_array() : NULL;
	alone = custody_claim(c) == ERR_OK;
	e = alone ? verify_alone(conf, c, &v) : verify_in_use(conf, &v);
	custody_close(&c);
	ctl_progress_end(&found.progress);
	if (e != ERR_OK)
		status = ctl_text_fail(
		    EX_UNAVAILABLE, "cannot verify the store: %s", err_text(e));
	else
		status = ctl_findings_print(&v,
		    alone ? " and the pages of all tables" : "",
		    json_pack("{s:b}", "hasCheckedPages", alone));
	if (v.faults > 0)
		advise_on_damage(conf);
	json_decref(found.messages);
	return status;
}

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

/* For the web UI.  An agent of an earlier version does not know it. */
static void
tell_agent(const struct making *m, const struct conf *conf, int64_t begun)
{
	json_t *note = json_pack("{s:s, s:I, s:b, s:I}", "command",
	    "note_backup", "begun", (json_int_t)begun, "isIncrement",
	    m->b.is_increment, "bytes", (json_int_t)m->b.bytes);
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
	if (e == ERR_OK)
		tell_agent(m, conf, begun);
	return report_backup(m, e);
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
	if (ctl_store_hold(&m.hold, conf, "logs") == ERR_OK)
		status = back_up(&m, conf);
	control_release(&m.hold);
	return status;
}

static int
restore_folder(const struct ctl_args *args, const char *data)
{
	struct ctl_findings found = {.progress.what = "MiB",
	    .messages = args->json ? json_array() : NULL};
	struct verify v = {.on_fault = ctl_findings_add, .arg = &found};
	struct restore r = {.dir = args->words[0],
	    .data = data,
	    .cache_bytes = (size_t)args->conf->cache_mb << 20,
	    .on_progress = ctl_findings_show_restore,
	    .verify = &v,
	    .arg = &found};
	enum err e = restore_run(&r);
	char at[CLOCK_TEXT_SIZE], remark[CLOCK_TEXT_SIZE + 10];
	int status;

	ctl_progress_end(&found.progress);
	if (e == ERR_OK) {
		clock_print(at, r.at);
		snprintf(remark, sizeof(remark), ", as of %s", at);
		status = ctl_findings_print(
		    &v, remark, json_pack("{s:s}", "asOf", at));
		if (v.faults > 0)
			ctl_text_fail(0,
			    "the restored store is damaged: run `rillctl "
			    "repair --data %s`",
			    data);
	} else {
		status = ctl_text_fail(ctl_backup_exit(e), "%s", r.why);
	}
	json_decref(found.messages);
	return status;
}

int
ctl_restore(const struct ctl_args *args)
{
	const char *data = args->to != NULL ? args->to : args->conf->data;
	const char *from = args->words[0];
	const bool names_moment =
	    args->until != NULL || args->timeline != NULL || args->dry_run;

	if (!files_have(from, MANIFEST_FILE) &&
	    (names_moment || strstr(from, "://") != NULL ||
		files_have(from, REPOSITORY_CATALOG)))
		return ctl_restore_moment(args, data);
	if (names_moment)
		return ctl_text_fail(EX_USAGE,
		    "%s has only one moment; --until, --timeline and --dry-run "
		    "are for a continuous backup",
		    from);
	return restore_folder(args, data);
}

struct intake {
	struct import im;
	struct ctl_progress progress;
	uint64_t all; /* bytes; 0: nobody knows */
	bool as_json;
};

/* An import_progress_f. */
static void
show_import(void *arg, const struct import *im)
{
	struct intake *in = arg;

	ctl_progress_show(&in->progress, im->bytes, in->all, im->lines);
}

static void
print_warning(const char *sentence)
{
	ctl_text_fail(0, "%s", sentence);
}

static void
print_if_any(const char *member, uint64_t n)
{
	if (n > 0)
		printf(",\"%s\":%" PRIu64, member, n);
}

static void
print_imported(const struct intake *in)
{
	uint64_t written = in->im.counts.written,
		 skipped = in->im.counts.skipped,
		 missing = in->im.counts.missing;

	if (in->as_json) {
		printf("{\"written\":%" PRIu64 ",\"skipped\":%" PRIu64
		       ",\"missing\":%" PRIu64,
		    written, skipped, missing);
		if (in->im.appends)
			printf(",\"leftOut\":%" PRIu64, in->im.counts.left_out);
		print_if_any("lost", in->im.counts.lost);
		print_if_any("damaged", in->im.counts.damaged);
		print_if_any("erased", in->im.counts.erased);
		print_if_any("removed", in->im.counts.removed);
		puts("}");
		return;
	}
	printf("%" PRIu64 " events written, %" PRIu64 " lines skipped\n",
	    written, skipped);
	if (missing > 0)
		printf("%" PRIu64 " numbers are missing between these events "
		       "and remain unused\n",
		    missing);
	if (in->im.counts.left_out > 0)
		printf("%" PRIu64 " left out: system events, links, or written "
		       "by projections\n",
		    in->im.counts.left_out);
	if (in->im.counts.removed > 0)
		printf("%" PRIu64 " events were removed, as in the export\n",
		    in->im.counts.removed);
	if (in->im.counts.erased > 0)
		printf("%" PRIu64 " events were erased, as in the export; run "
		       "`rillctl purge`\n",
		    in->im.counts.erased);
	if (in->im.counts.displaced > 0)
		printf("%" PRIu64
		       " events have a later position than in the export\n",
		    in->im.counts.displaced);
}

static int
import_store(struct intake *in, const struct conf *conf)
{
	enum err e = ctl_store_open(&in->im.store, conf);

	if (e == ERR_OK) {
		e = import_run(&in->im);
		store_close(&in->im.store);
	} else {
		snprintf(in->im.why, sizeof(in->im.why),
		    "The import failed: %s.", err_text(e));
	}
	ctl_progress_end(&in->progress);
	print_imported(in);
	if (e != ERR_OK)
		ctl_text_fail(0, "%s", in->im.why);
	return ctl_http_exit(e);
}

int
ctl_import(const struct ctl_args *args)
{
	const struct conf *conf = args->conf;
	struct intake in = {.im = {.fd = STDIN_FILENO,
				.max_event_bytes = conf->max_event_bytes,
				.appends = args->append,
				.on_progress = show_import,
				.on_warning = print_warning,
				.arg = &in},
	    .progress.what = "lines",
	    .as_json = args->json};
	const char *path = args->nwords > 0 ? args->words[0] : NULL;
	struct stat st;
	int status;

	if (!ctl_store_has_agent(conf))
		return EX_UNAVAILABLE;
	if (path != NULL)
		in.im.fd = open(path, O_RDONLY | O_CLOEXEC);
	if (in.im.fd < 0)
		return ctl_text_fail(
		    EX_NOINPUT, "%s: %s", path, strerror(errno));
	if (fstat(in.im.fd, &st) == 0 && S_ISREG(st.st_mode))
		in.all = (uint64_t)st.st_size;
	status = import_store(&in, conf);
	if (path != NULL)
		close(in.im.fd);
	return status;
}
