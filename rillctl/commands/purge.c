/*
 * purge - requesting a purge, and following it on all nodes.
 */
#include "config.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/terminal/table.h"
#include "lib/terminal/text.h"
#include "rillctl/client/jobs.h"
#include "rillctl/client/remote.h"
#include "rillctl/commands/commands.h"
#include "rillctl/options/args.h"
#include "store/maintenance/scavenge.h"
#include "store/process/ipc/control.h"

#define ROUTE      "/admin/purge"
#define POLL_MS    200
#define REPLY_MS   10000
#define TIMEOUT_MS 30000 /* for a node that fails while we wait for it */
#define REOPEN_MS  15000 /* for a node that has closed its store to purge it */

struct watch {
	const struct ctl_args *args;
	struct ctl_remote *remote; /* NULL: ask the local agent */
	json_t *report;            /* the last response */
	json_t *told; /* what the backup was last said to wait for */
	size_t away; /* the fewest nodes that were, since they began to purge */
	int64_t busy_ms; /* until then, it did not wait only for silent ones */
};

static int
ask_local_agent(struct watch *w, bool begins, int64_t timeout_ms)
{
	const int64_t deadline = clock_mono_ms() + timeout_ms;
	json_t *request = json_pack("{s:s, s:b, s:o*}", "command", "purge",
	    "begin", begins, "removeSetAside",
	    begins && w->args->remove_set_aside ? json_true() : NULL);
	struct control_call call = {.dir = w->args->conf->data,
	    .request = request,
	    .patience_ms = REPLY_MS};
	enum err e;

	while ((e = control_ask(&call)) != ERR_OK && clock_mono_ms() < deadline)
		clock_sleep_ms(POLL_MS);
	json_decref(request);
	if (e != ERR_OK)
		return ctl_text_fail(EX_UNAVAILABLE, "%s", call.why);
	w->report = call.result;
	json_object_del(w->report, "is");
	return EX_OK;
}

static int
fetch_report(struct watch *w, bool begins, int64_t timeout_ms)
{
	const char *start =
	    w->args->remove_set_aside ? ROUTE "?removeSetAside=true" : ROUTE;
	struct ctl_remote *r = w->remote;
	int status;

	json_decref(w->report);
	w->report = NULL;
	if (r == NULL)
		return ask_local_agent(w, begins, timeout_ms);
	r->timeout_ms = timeout_ms;
	status = begins ? ctl_remote_post(r, start) : ctl_remote_get(r, ROUTE);
	w->report = json_incref(r->document);
	return status;
}

static size_t
count_nodes(const json_t *report, const char *state)
{
	json_t *node;
	size_t i, n = 0;

	json_array_foreach(json_object_get(report, "nodes"), i, node)
		n += strcmp(ctl_text_of(node, "state"), state) == 0;
	return n;
}

/* Of the continuous backup, if there is one. */
static bool
is_backup(const json_t *report, const char *state)
{
	return strcmp(ctl_text_of(json_object_get(report, "backup"), "state"),
		   state) == 0;
}

/* A row for each store of a node, and one for those without a name. */
static void
add_set_aside(json_t *rows, const json_t *node)
{
	const long long more = ctl_text_number(node, "moreSetAside");
	const char *url = ctl_text_of(node, "url");
	const json_t *names = json_object_get(node, "setAside");
	size_t i;

	for (i = 0; i < json_array_size(names); i++)
		json_array_append_new(
		    rows, json_pack("{s:s, s:O}", "url", url, "name",
			      json_array_get(names, i)));
	if (more > 0)
		json_array_append_new(
		    rows, json_pack("{s:s, s:o}", "url", url, "name",
			      json_sprintf("(%lld more)", more)));
}

static void
print_set_aside(const json_t *report)
{
	struct ctl_table table = {.columns = {{"NODE", "url", CTL_TABLE_TEXT},
				      {"SET ASIDE", "name", CTL_TABLE_TEXT}}};
	const json_t *nodes = json_object_get(report, "nodes");
	json_t *rows = json_array();
	size_t i;

	for (i = 0; i < json_array_size(nodes); i++)
		add_set_aside(rows, json_array_get(nodes, i));
	if (json_array_size(rows) > 0) {
		putchar('\n');
		ctl_table_print(&table, rows);
	}
	json_decref(rows);
}

static void
print_skipped(const json_t *skipped)
{
	struct ctl_table table = {
	    .columns = {{"SKIPPED", "name", CTL_TABLE_TEXT}}};
	const json_t *names = json_object_get(skipped, "names");
	const long long more = ctl_text_number(skipped, "streams") -
			       (long long)json_array_size(names);
	json_t *rows = json_array();
	size_t i;

	for (i = 0; i < json_array_size(names); i++)
		json_array_append_new(
		    rows, json_pack("{s:O}", "name", json_array_get(names, i)));
	if (more > 0)
		json_array_append_new(
		    rows, json_pack("{s:o}", "name",
			      json_sprintf(
				  "(streams that are not named: %lld)", more)));
	if (json_is_true(json_object_get(skipped, "indexes")))
		json_array_append_new(
		    rows, json_pack("{s:s}", "name", "(some indexes)"));
	if (json_array_size(rows) > 0) {
		putchar('\n');
		ctl_table_print(&table, rows);
	}
	json_decref(rows);
}

static void
print_report(const struct watch *w)
{
	struct ctl_table table = {.columns = {{"NODE", "url", CTL_TABLE_TEXT},
				      {"PURGE", "state", CTL_TABLE_TEXT}}};
	const char *requested = ctl_text_of(w->report, "requested");
	json_t *rows;

	if (w->args->json) {
		ctl_text_print_document(w->report);
		return;
	}
	if (requested[0] == '\0') {
		puts("no purge has been requested");
	} else {
		fputs("requested at ", stdout);
		ctl_text_print(stdout, slice_str(requested));
		putchar('\n');
		rows = json_copy(json_object_get(w->report, "nodes"));
		json_array_append(rows, json_object_get(w->report, "backup"));
		json_array_append(
		    rows, json_object_get(w->report, "oldServer"));
		ctl_table_print(&table, rows);
		json_decref(rows);
	}
	print_skipped(json_object_get(w->report, "skipped"));
	print_set_aside(w->report);
}

static int64_t
time_requested(const json_t *report)
{
	int64_t ticks;

	return clock_parse(&ticks, slice_str(ctl_text_of(report, "requested")))
		   ? ticks
		   : 0;
}

static void
draw_state(const struct watch *w, size_t waiting, size_t purging)
{
	const enum job_kind kind = waiting > 0 ? JOB_SCAVENGE : JOB_PURGE;
	const struct job_status job =
	    w->remote != NULL ? ctl_jobs_ask(w->remote, kind)
			      : job_progress_read(w->args->conf->data, kind);

	if (waiting > 0)
		fputs("\rscavenging \033[K", stderr);
	else if (purging == 0)
		fputs("\rpurging the backup \033[K", stderr);
	else
		fprintf(stderr, "\rnodes still purging: %zu \033[K", purging);
	ctl_jobs_draw(job);
}

static void
tell_wait(struct watch *w, bool is_terminal)
{
	json_t *what =
	    json_object_get(json_object_get(w->report, "backup"), "waitsFor");

	if (!json_is_string(what) || json_equal(what, w->told))
		return;
	json_decref(w->told);
	w->told = json_incref(what);
	if (is_terminal)
		fputs("\r\033[K", stderr);
	ctl_text_fail(0, "waiting for the backup: %s", json_string_value(what));
}

/* A node is silent while its store is closed, and then seems to be away. */
static bool
may_be_reopening(struct watch *w, size_t waiting, size_t purging)
{
	const size_t away = count_nodes(w->report, "away");

	if (waiting > 0 || away < w->away)
		w->away = away;
	if (purging > 0 || away == w->away)
		w->busy_ms = clock_mono_ms();
	return away > w->away && clock_mono_ms() - w->busy_ms < REOPEN_MS;
}

/*
 * Until each node is complete, blocked or away.  Those that wait for a blocked
 * master are blocked too.  A later request includes ours.
 */
static int
await_nodes(struct watch *w)
{
	const bool is_terminal = isatty(STDERR_FILENO) == 1;
	const int64_t requested = time_requested(w->report);
	size_t waiting, purging;
	int status = EX_OK;

	w->away = SIZE_MAX;
	while (status == EX_OK && time_requested(w->report) >= requested) {
		waiting = count_nodes(w->report, "waiting");
		purging = count_nodes(w->report, "purging");
		purging += may_be_reopening(w, waiting, purging);
		if (waiting > 0 && count_nodes(w->report, "blocked") > 0)
			break;
		if (waiting == 0 &&
		    (is_backup(w->report, "blocked") ||
			(purging == 0 && !is_backup(w->report, "purging"))))
			break;
		tell_wait(w, is_terminal);
		if (is_terminal)
			draw_state(w, waiting, purging);
		clock_sleep_ms(POLL_MS);
		status = fetch_report(w, false, TIMEOUT_MS);
	}
	json_decref(w->told);
	if (is_terminal)
		fputs("\r\033[K", stderr);
	if (status == EX_OK && time_requested(w->report) < requested)
		return ctl_text_fail(
		    EX_IOERR, "the purge was stopped on request");
	return status;
}

/* Say what blocks the nodes.  Returns the status if anything does. */
static int
explain_blocked(const json_t *report, int status)
{
	const json_t *skipped = json_object_get(report, "skipped");
	json_t *node;
	size_t i;

	if (skipped != NULL)
		ctl_text_fail(status, "the purge is not complete: %s",
		    ctl_text_of(skipped, "error"));
	json_array_foreach(json_object_get(report, "nodes"), i, node)
		if (json_object_get(node, "error") != NULL)
			ctl_text_fail(status,
			    "the purge is not complete, and keeps trying %s: "
			    "%s",
			    ctl_text_of(node, "url"),
			    ctl_text_of(node, "error"));
	return skipped != NULL || count_nodes(report, "blocked") > 0 ? status
								     : EX_OK;
}

/* A purge is complete without a copy's original, or a switch's old server. */
static void
name_unreached(const json_t *report)
{
	const char *url = ctl_text_of(json_object_get(report, "backup"), "url");
	const json_t *old = json_object_get(report, "oldServer");

	if (old != NULL)
		ctl_text_fail(0,
		    "purges do not reach the old server at %s; it keeps what "
		    "was erased until you remove it there, or retire that "
		    "server",
		    ctl_text_of(old, "url"));
	if (json_is_true(json_object_get(report, "isCopy")))
		ctl_text_fail(0,
		    "this node is a copy, so its purges do not reach the "
		    "original store or its backup%s%s; to remove the data "
		    "there, erase and purge on the original",
		    url[0] != '\0' ? " at " : "", url);
}

static int
run_purge(struct watch *w, bool begins)
{
	int status = fetch_report(w, begins, 0);

	if (status == EX_OK && begins)
		status = await_nodes(w);
	if (status == EX_OK) {
		print_report(w);
		name_unreached(w->report);
	}
	if (status == EX_OK && (begins || !w->args->json))
		status =
		    explain_blocked(w->report, begins ? EX_TEMPFAIL : EX_OK);
	if (status == EX_OK && (begins || !w->args->json) &&
	    count_nodes(w->report, "set-aside") > 0)
		status = ctl_text_fail(begins ? EX_TEMPFAIL : EX_OK,
		    "the purge is not complete: a node has set a store aside; "
		    "%s",
		    w->args->remove_set_aside
			? "it did so after the request, or its log says why it "
			  "was not removed"
			: "run `rillctl set-aside` there to see what only that "
			  "store has, and `rillctl purge --remove-set-aside` "
			  "to delete all such stores");
	if (status == EX_OK && (begins || !w->args->json) &&
	    ctl_text_number(w->report, "heldBack") > 0)
		status = ctl_text_fail(begins ? EX_TEMPFAIL : EX_OK,
		    "the purge covers all that was erased, but must be "
		    "repeated: %lld " SCAVENGE_HELD_TEXT,
		    ctl_text_number(w->report, "heldBack"));
	if (status == EX_OK && begins && count_nodes(w->report, "away") > 0)
		status = ctl_text_fail(EX_TEMPFAIL,
		    "the purge is not complete: a node is away, and will purge "
		    "when it returns; see `rillctl purge-status`");
	if (status == EX_OK && (begins || !w->args->json) &&
	    is_backup(w->report, "blocked"))
		status = ctl_text_fail(begins ? EX_TEMPFAIL : EX_OK,
		    "the purge is not complete, and keeps trying the backup: "
		    "%s",
		    ctl_text_of(json_object_get(w->report, "backup"), "error"));
	if (status == EX_OK && begins && is_backup(w->report, "waiting"))
		status = ctl_text_fail(EX_TEMPFAIL,
		    "the purge is not complete: the backup waits "
		    "for a node that is away");
	json_decref(w->report);
	return status;
}

int
ctl_purge(const struct ctl_args *args)
{
	return run_purge(&(struct watch){.args = args}, true);
}

int
ctl_purge_remote(struct ctl_remote *r)
{
	return run_purge(&(struct watch){.args = r->args, .remote = r}, true);
}

int
ctl_purge_status(const struct ctl_args *args)
{
	return run_purge(&(struct watch){.args = args}, false);
}

int
ctl_purge_status_remote(struct ctl_remote *r)
{
	return run_purge(&(struct watch){.args = r->args, .remote = r}, false);
}
