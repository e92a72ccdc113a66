/*
 * verify - rillctl verify, of a store that is in use or not.
 */
#include "config.h"

#include <errno.h>
#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/files/lease.h"
#include "lib/shell_word.h"
#include "lib/terminal/progress.h"
#include "lib/terminal/text.h"
#include "rillctl/client/store.h"
#include "rillctl/client/store_reader.h"
#include "rillctl/commands/commands.h"
#include "rillctl/commands/findings.h"
#include "rillctl/options/args.h"
#include "store/bdb/env.h"
#include "store/bdb/page_check.h"
#include "store/bdb/recovery/log_check.h"
#include "store/maintenance/continuous_backup/fetcher.h"
#include "store/maintenance/convert/convert.h"
#include "store/maintenance/verify.h"
#include "store/process/custody.h"

#define GRACE_MS 1000

/* A verify_progress_f. */
static void
show_rows(void *arg, const struct verify *v)
{
	struct ctl_findings *f = arg;

	ctl_progress_show(&f->progress, v->rows, v->all, v->rows);
}

/*
 * This comes first, since a damaged page that the library reads stops a node.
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
advise_on_damage(const struct conf *conf, const struct verify *v)
{
	char *dir = shell_word(conf->data);

	fflush(stdout);
	if (v->has_told_agent &&
	    (conf->cluster != NULL || conf->backup_url != NULL))
		ctl_text_fail(0,
		    "the node now tries to replace the damaged segment, so "
		    "verify again in a minute before you do more");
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
		    dir, dir);
	free(dir);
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
	char why[BUCKET_WHY_SIZE];
	struct fetcher *fetcher;
	enum err e;

	if (fetcher_open(&fetcher, conf->data, conf, why) != ERR_OK)
		ctl_text_complain(why);
	e = verify_closed(o, v);
	fetcher_stop(&fetcher);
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

	if (!ctl_store_is_in_reach(conf))
		return EX_UNAVAILABLE;
	if (lease_needs_takeover(conf->data))
		return ctl_text_fail(
		    EX_UNAVAILABLE, LEASE_NEEDS_TAKEOVER, conf->data);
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
		advise_on_damage(conf, &v);
	json_decref(found.messages);
	return status;
}
