#include "config.h"

#include <jansson.h>
#include <string.h>
#include <unistd.h>

#include "cluster-agent/agent.h"
#include "cluster-agent/cluster.h"
#include "cluster-agent/commands.h"
#include "cluster-agent/continuous_backup/continuous.h"
#include "cluster-agent/continuous_backup/start_gate.h"
#include "cluster-agent/jobs/backup_archivist.h"
#include "cluster-agent/jobs/group_history.h"
#include "cluster-agent/jobs/problem_watch.h"
#include "cluster-agent/jobs/scavenger.h"
#include "cluster-agent/scavenge_commands.h"
#include "cluster-agent/supervisor.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/logging/log.h"
#include "store/bdb/env.h"
#include "store/bdb/regions.h"
#include "store/maintenance/checkpoint_keeper.h"
#include "store/process/ipc/control.h"

#define PROGRESS_MS 250 /* from one line to the next */
#define LOOK_MS     20  /* whether a client that holds something is there */
#define MAX_HOLDERS 4   /* of CONTROL_THREADS */
#define PER_LINE    40  /* samples of a group that fit in CONTROL_MAX_LINE */

/* False: there are members beside "command", and the client is told. */
static bool
has_no_arguments(struct control_client *cl, const json_t *request)
{
	if (json_object_size(request) == 1)
		return true;
	control_refuse(cl, ERR_INVALID,
	    "This command takes no members other than \"command\".");
	return false;
}

static void
ping(struct control_client *cl, const json_t *request, void *arg)
{
	(void)arg;
	if (has_no_arguments(cl, request))
		control_result(cl, json_pack("{s:i}", "pid", (int)getpid()));
}

static void
share_regions(struct control_client *cl, const json_t *request, void *arg)
{
	const struct agent *c = arg;
	int fds[REGIONS_MAX];
	size_t n;

	if (!has_no_arguments(cl, request))
		return;
	n = env_dup_regions(c->env, fds);
	while (n-- > 0) {
		control_send_fd(cl, fds[n]);
		close(fds[n]);
	}
	control_result(cl, json_object());
}

/* The answer comes first: the client could not get it afterwards. */
static void
shut_down(struct control_client *cl, const json_t *request, void *arg)
{
	(void)arg;
	if (!has_no_arguments(cl, request))
		return;
	control_result(cl, json_object());
	supervisor_shut_down();
}

static void
list_problems(struct control_client *cl, const json_t *request, void *arg)
{
	const struct agent *agent = arg;
	json_t *items, *item;
	size_t i;

	if (!has_no_arguments(cl, request))
		return;
	items = problem_watch_list(agent->problem_watch);
	json_array_foreach(items, i, item) {
		control_progress(cl, json_incref(item));
	}
	json_decref(items);
	control_result(cl, json_object());
}

static json_t *
report_backups(const struct agent *c)
{
	json_t *report = archivist_report(c->archivist);

	json_object_set_new(
	    report, "continuous", continuous_backup_report(c->backup));
	return report;
}

static void
back_up(struct control_client *cl, const json_t *request, void *arg)
{
	const struct agent *c = arg;
	const json_t *begin = json_object_get(request, "begin");
	const char *kind = json_string_value(begin);
	bool full = kind != NULL && strcmp(kind, "full") == 0;
	enum err e = ERR_OK;

	if (json_object_size(request) != (begin == NULL ? 1 : 2) ||
	    (begin != NULL && !full &&
		(kind == NULL || strcmp(kind, "increment") != 0))) {
		control_refuse(cl, ERR_INVALID,
		    "This command takes one member, \"begin\", which is "
		    "\"increment\" or \"full\".");
		return;
	}
	if (begin != NULL && c->conf->copy) {
		control_refuse(cl, ERR_INVALID,
		    "This node is a copy, and \"backup_folder\" is the "
		    "original's. Run `rillctl backup` with a new folder.");
		return;
	}
	if (begin != NULL)
		e = archivist_ask(c->archivist, full);
	if (e == ERR_INVALID)
		control_refuse(cl, e,
		    "Set \"backup_folder\" in rill.json to the folder that "
		    "should hold the backup.");
	else if (e == ERR_BUSY)
		control_refuse(cl, e, "rillctl is already making a backup.");
	else
		control_result(cl, report_backups(c));
}

static void
detach_backup(struct control_client *cl, const json_t *request, void *arg)
{
	const struct agent *c = arg;
	enum err e;

	if (!has_no_arguments(cl, request))
		return;
	e = role_is_master(c->role, NULL) ? continuous_backup_give_up(c->env)
					  : ERR_NOT_MASTER;
	if (e == ERR_OK) {
		log_info("backup", "the store no longer expects its backup");
		control_result(cl, json_object());
	} else if (e == ERR_NO_EVENT) {
		control_refuse(cl, ERR_INVALID,
		    "This store remembers no continuous backup.");
	} else {
		control_refuse(cl, e,
		    e == ERR_NOT_MASTER ? "Run this on the master."
					: err_text(e));
	}
}

static void
choose_start(struct control_client *cl, const json_t *request, void *arg)
{
	start_gate_obey(((const struct agent *)arg)->start_gate, cl, request);
}

/* rillctl has made a backup or failed to, while it held the logs. */
static void
note_backup(struct control_client *cl, const json_t *request, void *arg)
{
	const struct agent *c = arg;
	json_int_t begun, bytes;
	const char *error =
	    json_string_value(json_object_get(request, "error"));
	int is_increment;

	if (json_object_size(request) != (error != NULL ? 5 : 4) ||
	    json_unpack((json_t *)(uintptr_t)request, "{s:I, s:b, s:I}",
		"begun", &begun, "isIncrement", &is_increment, "bytes",
		&bytes) != 0 ||
	    begun < 0 || bytes < 0) {
		control_refuse(cl, ERR_INVALID,
		    "This command takes \"begun\", \"isIncrement\" and "
		    "\"bytes\".");
		return;
	}
	archivist_note(c->archivist, &(struct archivist_note){.begun = begun,
					 .is_increment = is_increment != 0,
					 .bytes = (uint64_t)bytes,
					 .error = error});
	control_result(cl, json_object());
}

/* As many of them as a line holds. */
static json_t *
pack_samples(const struct group_sample *s, size_t n)
{
	json_t *list = json_array();
	size_t i;

	for (i = 0; i < n && i < PER_LINE; i++)
		json_array_append_new(list,
		    json_pack("[I, I, I]", (json_int_t)(s[i].at_ms / 1000),
			(json_int_t)s[i].delivered, (json_int_t)s[i].backlog));
	return json_pack("{s:o}", "samples", list);
}

static void
show_group_history(struct control_client *cl, const json_t *request, void *arg)
{
	struct group_sample samples[GROUP_HISTORY_SAMPLES];
	const struct agent *c = arg;
	const char *stream, *group;
	json_int_t since_ms;
	size_t i = 0, n;

	if (json_object_size(request) != 4 ||
	    json_unpack((json_t *)(uintptr_t)request, "{s:s, s:s, s:I}",
		"stream", &stream, "group", &group, "sinceMs",
		&since_ms) != 0) {
		control_refuse(cl, ERR_INVALID,
		    "This command takes \"stream\", \"group\" and "
		    "\"sinceMs\".");
		return;
	}
	n = group_history_read(
	    c->group_history, slice_str(stream), slice_str(group), samples);
	while (i < n && samples[i].at_ms < since_ms)
		i++;
	for (; i < n; i += PER_LINE)
		control_progress(cl, pack_samples(samples + i, n - i));
	control_result(cl,
	    json_pack("{s:i}", "stepSeconds", GROUP_HISTORY_STEP_MS / 1000));
}

/* cluster-agent/membership/commands.h checks the arguments. */
static void
ask_cluster(struct control_client *cl, const json_t *request, void *arg)
{
	const struct agent *c = arg;
	struct cluster_call call = {.request = request};
	enum err e;

	if (c->cluster == NULL)
		control_refuse(
		    cl, ERR_INVALID, "This node is not in a cluster.");
	else if ((e = cluster_command(c->cluster, &call)) != ERR_OK)
		control_refuse(cl, e, call.why);
	else
		control_result(
		    cl, call.result == NULL ? json_object() : call.result);
}

/* Such a change may restart this very agent, which waits for the reply. */
static void
change_membership(struct control_client *cl, const json_t *request, void *arg)
{
	struct agent *c = arg;

	atomic_fetch_add(&c->membership_changes, 1);
	ask_cluster(cl, request, arg);
	atomic_fetch_sub(&c->membership_changes, 1);
}

static void
list_members(struct control_client *cl, const json_t *request, void *arg)
{
	const struct agent *c = arg;

	if (!has_no_arguments(cl, request))
		return;
	if (c->cluster != NULL)
		ask_cluster(cl, request, arg);
	else
		control_result(
		    cl, json_pack("{s:[{s:s, s:b, s:s}]}", "members", "url",
			    c->conf->url, "isSelf", 1, "role", "master"));
}

static void
rebuild(struct control_client *cl, const json_t *request, void *arg)
{
	const json_t *force = json_object_get(request, "force");

	if (json_object_size(request) == 1U + json_is_boolean(force))
		change_membership(cl, request, arg);
	else
		control_refuse(cl, ERR_INVALID,
		    "This command takes \"force\", true or false.");
}

static void
rejoin(struct control_client *cl, const json_t *request, void *arg)
{
	if (has_no_arguments(cl, request))
		change_membership(cl, request, arg);
}

static void
step_down(struct control_client *cl, const json_t *request, void *arg)
{
	const struct agent *c = arg;

	if (!has_no_arguments(cl, request))
		return;
	if (c->cluster == NULL)
		control_refuse(cl, ERR_INVALID,
		    "This node is not in a cluster, so no other node can take "
		    "over.");
	else
		ask_cluster(cl, request, arg);
}

static void
stay_held(struct control_client *cl)
{
	control_progress(cl, json_pack("{s:b}", "held", 1));
	while (control_wanted(cl))
		clock_sleep_ms(LOOK_MS);
	control_refuse(cl, ERR_UNAVAILABLE, "The agent is stopping.");
}

/*
 * Only one backup may be made at a time: the library would not notice that a
 * table is copied twice.
 */
static void
hold_logs(struct control_client *cl, struct agent *c)
{
	if (!archivist_yield(c->archivist)) {
		control_refuse(
		    cl, ERR_TAKEN, "A backup of the store is in progress.");
		return;
	}
	keeper_hold_logs(c->keeper);
	stay_held(cl);
	keeper_release_logs(c->keeper);
	archivist_resume(c->archivist);
}

static void
hold_scavenging(struct control_client *cl, const struct agent *c)
{
	scavenger_hold(c->scavenger);
	while (
	    !scavenger_rests(c->scavenger, PROGRESS_MS) && control_wanted(cl))
		control_progress(cl, json_pack("{s:b}", "held", 0));
	stay_held(cl);
	scavenger_release(c->scavenger);
}

static void
hold_back(struct control_client *cl, const json_t *request, void *arg)
{
	struct agent *c = arg;
	const char *what = json_string_value(json_object_get(request, "what"));
	bool is_logs = what != NULL && strcmp(what, "logs") == 0;

	if (json_object_size(request) != 2 || what == NULL ||
	    (!is_logs && strcmp(what, "scavenging") != 0)) {
		control_refuse(cl, ERR_INVALID,
		    "This command takes one member, \"what\", which is "
		    "\"logs\" or \"scavenging\".");
		return;
	}
	if (atomic_fetch_add(&c->holders, 1) >= MAX_HOLDERS)
		control_refuse(cl, ERR_BUSY,
		    "Too many backups and exports are in progress.");
	else if (is_logs)
		hold_logs(cl, c);
	else
		hold_scavenging(cl, c);
	atomic_fetch_sub(&c->holders, 1);
}

const struct control_command commands_table[] = {
    {"add", ask_cluster},
    {"backup", back_up},
    {"catch_up", choose_start},
    {"cluster", list_members},
    {"detach_backup", detach_backup},
    {"forget", change_membership},
    {"group_history", show_group_history},
    {"hold", hold_back},
    {"keep_store", choose_start},
    {"note_backup", note_backup},
    {"ping", ping},
    {"priority", ask_cluster},
    {"problems", list_problems},
    {"purge", scavenge_commands_purge},
    {"rebuild", rebuild},
    {"regions", share_regions},
    {"rejoin", rejoin},
    {"remove", change_membership},
    {"replace", change_membership},
    {"scavenge", scavenge_commands_start},
    {"scavenging", scavenge_commands_show},
    {"shutdown", shut_down},
    {"step_down", step_down},
    {"stop_scavenge", scavenge_commands_stop},
    {NULL, NULL},
};
