#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

#include "cluster-agent/continuous_backup/self_restore.h"
#include "cluster-agent/membership/store_copy.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/logging/log.h"
#include "lib/program_path.h"
#include "lib/spawn.h"
#include "store/audit/record.h"
#include "store/audit/spool.h"
#include "store/maintenance/continuous_backup/both_kinds.h"
#include "store/maintenance/continuous_backup/point_in_time.h"
#include "store/maintenance/verify.h"

#define TOPIC    "restore"
#define RETRIES  5
#define RETRY_MS 5000
#define LOG_MS   10000

#define EX_CUT_SHORT EX_DATAERR /* as the child's exit status */

/* For a failure that the child cannot report. */
static void
blame(struct self_restore *s, const char *what, const char *cause)
{
	snprintf(s->why, sizeof(s->why), "The process that restores it %s: %s.",
	    what, cause);
	log_error(TOPIC, "%s", s->why);
}

/* main() has put the path of the settings into the environment. */
static void
start_child(struct self_restore *s)
{
	char *option = xasprintf("--stage-restore=%" PRIu64, s->timeline);
	const char *const arguments[] = {"rill-agent", option, NULL};
	int ends[2] = {-1, -1};

	s->child =
	    socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0
		? -1
		: spawn_program(&(struct spawn){.path = program_path_self(),
				    .arguments = arguments,
				    .output = ends[1],
				    .closes_others = true},
		      SIGKILL);
	s->output = ends[0];
	if (s->child < 0) {
		blame(s, "cannot be started", strerror(errno));
		s->child = 0;
		s->retry_ms = clock_mono_ms() + RETRY_MS;
	}
	if (ends[1] >= 0)
		close(ends[1]);
	if (ends[0] >= 0 && s->child == 0)
		close(ends[0]);
	free(option);
}

/* Each packet is a line, and the last one counts. */
static void
read_output(struct self_restore *s)
{
	ssize_t n;

	while ((n = recv(s->output, s->why, sizeof(s->why), MSG_DONTWAIT)) > 0)
		s->why[n - 1] = '\0';
}

void
self_restore_poll(struct self_restore *s)
{
	bool has_ended;
	int status;

	if (s->state == SELF_RESTORE_PENDING && s->child == 0 &&
	    clock_mono_ms() >= s->retry_ms)
		start_child(s);
	if (s->child == 0)
		return;
	has_ended = waitpid(s->child, &status, WNOHANG) == s->child;
	read_output(s);
	if (!has_ended)
		return;
	close(s->output);
	s->child = 0;
	s->retry_ms = clock_mono_ms() + RETRY_MS;
	if (!WIFEXITED(status))
		blame(s, "was killed, and is started again",
		    strsignal(WTERMSIG(status)));
	else if (WEXITSTATUS(status) == EX_OK)
		s->state = SELF_RESTORE_STAGED;
	else if (WEXITSTATUS(status) == EX_CUT_SHORT)
		s->state = SELF_RESTORE_CUT_SHORT;
	else if (WEXITSTATUS(status) == EX_NOINPUT)
		s->state = SELF_RESTORE_NO_BACKUP;
	else if (WEXITSTATUS(status) == EX_CONFIG)
		s->state = SELF_RESTORE_REFUSED;
	else if (WEXITSTATUS(status) == SPAWN_FAILED)
		blame(s, "cannot be started", "rill-agent does not run");
}

/* A files_filter_f. */
static bool
is_move_record(const char *name)
{
	return strcmp(name, DATA_MOVE_RECORD) == 0;
}

enum err
self_restore_adopt(const struct conf *conf, const struct adoption *adoption)
{
	char *folder = xasprintf("%s/" DATA_RESTORE_FOLDER, conf->data);
	const int error = files_sweep(folder, conf->data, is_move_record);

	if (error != 0)
		log_error(TOPIC, "%s: %s", folder, strerror(error));
	free(folder);
	return error == 0
		   ? store_copy_adopt(conf->data, DATA_RESTORE_FOLDER, adoption)
		   : ERR_IO;
}

void
self_restore_cancel(struct self_restore *s, const struct conf *conf)
{
	char *folder;

	if (s->child != 0 && kill(s->child, SIGKILL) == 0)
		waitpid(s->child, NULL, 0);
	if (s->child != 0)
		close(s->output);
	*s = (struct self_restore){0};
	folder = xasprintf("%s/" DATA_RESTORE_FOLDER, conf->data);
	point_in_time_discard(folder);
	free(folder);
}

static void
log_fault(void *unused, const char *sentence)
{
	(void)unused;
	log_error(TOPIC, "%s", sentence);
}

/* A restore_progress_f. */
static void
log_progress(void *arg, const struct restore *r)
{
	int64_t *logged_ms = arg;

	if (clock_mono_ms() < *logged_ms + LOG_MS)
		return;
	*logged_ms = clock_mono_ms();
	log_info(TOPIC, "%" PRIu64 " of about %" PRIu64 " MiB", r->bytes >> 20,
	    r->all >> 20);
}

/*
 * rill(1) requires sign-in for a store that came from KurrentDB, but it has
 * started the members on empty folders.  A lone node just starts again.
 */
static bool
would_open_cluster(const struct conf *conf, const char *staged)
{
	json_t *settings;
	bool is_chosen;

	if (conf->cluster == NULL || conf->sign_in != CONF_SIGN_IN_OPTIONAL ||
	    !files_have(staged, DATA_MOVE_RECORD))
		return false;
	settings = json_load_file(conf_path(NULL), 0, NULL);
	is_chosen = json_object_get(settings, "sign_in") != NULL;
	json_decref(settings);
	return !is_chosen;
}

static enum err
stage_plan(struct repository *r, const struct restore_plan *plan,
    const struct conf *conf, bool *is_whole)
{
	char at[CLOCK_TEXT_SIZE],
	    *folder = xasprintf("%s/" DATA_RESTORE_FOLDER, conf->data);
	int64_t logged_ms = clock_mono_ms();
	struct verify v = {.on_fault = log_fault};
	struct point_in_time p = {.repository = r,
	    .plan = plan,
	    .conf = conf,
	    .restore = {.data = folder,
		.cache_bytes = (size_t)conf->cache_mb << 20,
		.on_progress = log_progress,
		.verify = &v,
		.arg = &logged_ms}};
	enum err e;

	dprintf(STDOUT_FILENO, "\n");
	clock_print(at, plan->last.time);
	log_info(TOPIC,
	    "this node is %s; restoring timeline %" PRIu64 " of %s as of %s",
	    plan->target.timeline == 0 ? "empty" : "behind",
	    plan->timeline->number, r->bucket.url, at);
	if (plan->is_cut_short)
		log_warn(TOPIC,
		    "later commits follow a gap, and cannot be restored");
	if (!restore_is_unfinished(folder))
		point_in_time_discard(folder);
	if ((e = point_in_time_restore(&p)) == ERR_OK && v.faults > 0)
		e = bucket_fail(&r->bucket, ERR_INVALID,
		    "The restored store has faults; to use it anyway, run "
		    "`rillctl restore`.");
	if (e == ERR_OK && would_open_cluster(conf, folder))
		e = bucket_fail(&r->bucket, ERR_INVALID,
		    "The store came from KurrentDB, and would now admit "
		    "anonymous clients; set \"sign_in\" on all members.");
	if (e == ERR_OK)
		log_info(TOPIC,
		    "restored %" PRIu64 " events in %" PRIu64 " streams",
		    v.events, v.streams);
	if (e == ERR_OK && conf->audit)
		audit_spool_add(conf->data, "StoreRestored",
		    slice_str(AUDIT_NODE), json_pack("{ss}", "until", at));
	*is_whole = !plan->is_cut_short && p.end >= plan->last.position;
	free(folder);
	return e;
}

int
self_restore_stage(const struct conf *conf, uint64_t timeline)
{
	struct repository r = {
	    .bucket = {.url = conf->backup_url, .retries = RETRIES}};
	struct restore_plan plan = {.target.timeline = timeline};
	bool is_empty, is_whole = false;
	enum err e;

	if (conf->backup_url == NULL)
		return EX_NOINPUT;
	if ((e = repository_open(&r, conf->backup_key_file)) == ERR_OK &&
	    (e = restore_plan_make(&r, &plan)) == ERR_OK &&
	    (e = both_kinds_compare(&r, &plan)) == ERR_OK)
		e = stage_plan(&r, &plan, conf, &is_whole);
	is_empty =
	    e == ERR_NO_EVENT && plan.catalog.revision == 0 && timeline == 0;
	if (e != ERR_OK && !is_empty)
		dprintf(STDOUT_FILENO, "%s\n", r.bucket.why);
	if (e != ERR_OK && timeline != 0)
		log_error(TOPIC,
		    "this node cannot catch up with its backup: %s",
		    r.bucket.why);
	else if (e != ERR_OK && !is_empty)
		log_error(TOPIC,
		    "this node is empty, and does not start until it can read "
		    "its backup, or \"backup_restore\" is false: %s",
		    r.bucket.why);
	catalog_fini(&plan.catalog);
	repository_close(&r);
	if (e == ERR_OK)
		return is_whole ? EX_OK : EX_CUT_SHORT;
	if (is_empty)
		return EX_NOINPUT;
	return e == ERR_INVALID ? EX_CONFIG : EX_TEMPFAIL;
}
