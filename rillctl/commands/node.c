#include "config.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/slice.h"
#include "lib/terminal/text.h"
#include "migrate/switch/status.h"
#include "rillctl/client/jobs.h"
#include "rillctl/client/problems.h"
#include "rillctl/client/store.h"
#include "rillctl/client/store_reader.h"
#include "rillctl/commands/commands.h"
#include "rillctl/options/args.h"
#include "rillctl/terminal/report.h"
#include "store/bdb/env.h"
#include "store/bdb/regions.h"
#include "store/bdb/tables/counters.h"
#include "store/maintenance/scavenge.h"
#include "store/process/switch_status.h"
#include "store/process/custody.h"
#include "store/process/ipc/control.h"
#include "store/process/store.h"
#include "store/process/transaction.h"

#define OPEN_TIMEOUT_MS     3000
#define SCAVENGE_TIMEOUT_MS 30000 /* a pass reports more often */

/* A files_each_f: add the bytes that a file takes on the disk to its kind's. */
static bool
add_size(void *all, const char *name)
{
	const char *end = strrchr(name, '.'), *kind = NULL;
	char *path = xasprintf("%s/%s", ctl_text_of(all, "data"), name);
	struct stat st;

	if (end != NULL && strcmp(end, DATA_TABLE_SUFFIX) == 0)
		kind = "tableBytes";
	else if (slice_starts(slice_str(name), DATA_LOG_PREFIX))
		kind = "logBytes";
	if (kind != NULL && stat(path, &st) == 0)
		json_object_set_new(all, kind,
		    json_integer(ctl_text_number(all, kind) +
				 (json_int_t)st.st_blocks * 512));
	free(path);
	return true;
}

/* What the agent wrote of the master, or why it cannot be read. */
static void
add_master(json_t *all, const char *dir)
{
	char *path = xasprintf("%s/" DATA_MASTER, dir), *why;
	json_error_t error;
	json_t *master = json_load_file(path, 0, &error);

	json_object_set_new(
	    all, "master", master != NULL ? master : json_null());
	if (master == NULL) {
		why = xasprintf("%s: %s", path,
		    json_error_code(&error) == json_error_cannot_open_file
			? strerror(errno)
			: error.text);
		json_object_set_new(all, "masterFault", json_string(why));
		free(why);
	}
	free(path);
}

static void
add_members(json_t *all, struct custody *c)
{
	struct custody_member m[CUSTODY_SLOTS];
	unsigned int i, n = custody_members(c, m, CUSTODY_SLOTS);
	json_t *workers = json_array();
	char since[CLOCK_TEXT_SIZE];

	for (i = 0; i < n; i++) {
		clock_print(since, m[i].since);
		json_array_append_new(workers,
		    json_pack("{s:s, s:I, s:s, s:b}", "program", m[i].program,
			"pid", (json_int_t)m[i].pid, "since", since, "isAlive",
			m[i].alive ? 1 : 0));
	}
	json_object_set_new(all, "workers", workers);
}

/* ERR_UNAVAILABLE: the agent lets nobody in. */
static enum err
add_positions(json_t *all, const struct conf *conf)
{
	struct switch_report report;
	struct counters counters;
	struct store *st;
	enum err e;

	if ((e = ctl_reader_open(&st, conf, OPEN_TIMEOUT_MS)) != ERR_OK)
		return e;
	e = transaction_read(st, tbl_counters_read, &counters);
	if (e == ERR_OK)
		e = transaction_read(st, switch_report_get, &report);
	ctl_reader_close(&st);
	if (e != ERR_OK)
		return e;
	if (report.state.phase != SWITCH_NONE)
		json_object_set_new(
		    all, "switch", switch_report_describe(&report));
	json_object_set_new(
	    all, "position", json_integer((json_int_t)counters.position));
	json_object_set_new(
	    all, "streams", json_integer((json_int_t)counters.stream_id - 1));
	return ERR_OK;
}

static void
print_master(const json_t *all)
{
	char *text = json_dumps(json_object_get(all, "master"), 0);

	if (text != NULL)
		printf("master      %s\n", text);
	else
		printf("master      not known (%s)\n",
		    ctl_text_of(all, "masterFault"));
	free(text);
}

static void
print_workers(const json_t *workers)
{
	const json_t *w;
	size_t i;

	printf("workers     %zu\n", json_array_size(workers));
	json_array_foreach(workers, i, w) {
		printf("            %s pid %lld since %s%s\n",
		    ctl_text_of(w, "program"), ctl_text_number(w, "pid"),
		    ctl_text_of(w, "since"),
		    json_is_true(json_object_get(w, "isAlive")) ? ""
								: " (dead)");
	}
}

static void
print_table(const json_t *all)
{
	printf("data        %s\n", ctl_text_of(all, "data"));
	printf("version     rill %s, %s\n", ctl_text_of(all, "version"),
	    ctl_text_of(all, "library"));
	ctl_report_copy(all);
	printf("agent       %s\n", json_is_true(json_object_get(all, "agent"))
				       ? "running"
				       : "not running");
	print_master(all);
	print_workers(json_object_get(all, "workers"));
	printf("tables      %.1f MiB\n", ctl_report_mib(all, "tableBytes"));
	printf("log         %.1f MiB\n", ctl_report_mib(all, "logBytes"));
	printf("shared      %.1f MiB\n", ctl_report_mib(all, "sharedBytes"));
	switch_status_print_line(json_object_get(all, "switch"));
	ctl_jobs_print(json_object_get(all, "jobs"));
	if (json_object_get(all, "position") == NULL)
		return;
	printf("position    %lld\n", ctl_text_number(all, "position"));
	printf("streams     %lld (including metastreams)\n",
	    ctl_text_number(all, "streams"));
}

int
ctl_status(const struct ctl_args *args)
{
	const struct conf *conf = args->conf;
	struct custody *c;
	bool alive;
	enum err e = ERR_UNAVAILABLE;
	json_t *all, *problems;
	int status;

	if (!ctl_store_is_in_reach(conf))
		return EX_UNAVAILABLE;
	if (custody_open(&c, conf->data) != ERR_OK)
		return ctl_text_fail(
		    EX_NOINPUT, "%s: %s", conf->data, strerror(errno));
	alive = custody_agent_alive(c);
	all = json_pack("{s:s, s:s, s:s, s:b}", "data", conf->data, "version",
	    PACKAGE_VERSION, "library", env_library(), "agent", alive ? 1 : 0);
	if (conf->copy)
		json_object_set_new(all, "isCopy", json_true());
	add_master(all, conf->data);
	add_members(all, c);
	custody_close(&c);
	json_object_update_new(
	    all, json_pack("{s:i, s:i, s:I}", "tableBytes", 0, "logBytes", 0,
		     "sharedBytes", (json_int_t)regions_held(conf->data)));
	files_each(conf->data, add_size, all);
	problems = ctl_problems_of_folder(conf, true);
	ctl_problems_add_to(all, problems);
	json_object_set_new(all, "jobs", ctl_jobs_in_folder(conf->data));
	if (alive)
		e = add_positions(all, conf);
	if (args->json)
		ctl_text_print_document(all);
	else
		print_table(all);
	status = ctl_problems_conclude(args, problems);
	json_decref(problems);
	json_decref(all);
	if (alive && e != ERR_OK)
		ctl_text_fail(0, "%s", err_text(e));
	return e == ERR_OK ? status : EX_UNAVAILABLE;
}

/* A control_progress_f. */
static void
show_scavenging(void *arg, const json_t *line)
{
	const struct control_call *call = arg;

	ctl_report_scavenging(line);
	ctl_jobs_draw(job_progress_read(call->dir, JOB_SCAVENGE));
}

int
ctl_scavenge(const struct ctl_args *args)
{
	bool terminal = isatty(STDERR_FILENO) == 1;
	json_t *request =
	    json_pack("{s:s, s:b}", "command", "scavenge", "wait", 1);
	struct control_call call = {.dir = args->conf->data,
	    .request = request,
	    .patience_ms = SCAVENGE_TIMEOUT_MS,
	    .start_patience_ms = CTL_STORE_TIMEOUT_MS,
	    .on_progress = terminal ? show_scavenging : NULL,
	    .arg = &call};
	enum err e = control_ask(&call);
	bool has_skipped;

	json_decref(request);
	if (terminal)
		fputs("\r\033[K", stderr);
	if (e != ERR_OK)
		return ctl_text_fail(
		    e == ERR_TAKEN ? EX_TEMPFAIL : EX_UNAVAILABLE, "%s",
		    call.why);
	ctl_report_scavenged(call.result, args->json);
	has_skipped = ctl_text_number(call.result, "damaged") > 0;
	json_decref(call.result);
	return has_skipped ? ctl_text_fail(EX_IOERR,
				 "the scavenge failed: " SCAVENGE_SKIPPED_TEXT)
			   : EX_OK;
}
