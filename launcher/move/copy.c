#include "config.h"

#include <errno.h>
#include <math.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

#include "launcher/arena.h"
#include "launcher/child.h"
#include "launcher/console.h"
#include "launcher/move/copy.h"
#include "launcher/move/plan.h"
#include "launcher/plan.h"
#include "launcher/temporary_folder.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "migrate/kurrentdb/folder.h"
#include "migrate/projections/copy.h"
#include "store/process/custody.h"
#include "store/process/job_progress.h"

#define MIB             (1 << 20)
#define MAX_EVENT_BYTES (64 * MIB) /* the maximum that rill.json allows */

/* What a store takes for each byte of the log: JSON, and random bytes. */
#define USUAL_SHARE 0.45
#define WORST_SHARE 1.1
#define SPARE_MIB   128 /* for the transaction log */
#define RESERVE_MIB 256 /* what the node keeps free, roughly */

/* What a running KurrentDB is left: its next chunk, and one for a scavenge. */
#define SERVER_MIB 512

#define END ((const char *)NULL) /* for child_add() */

static int
open_pipe(int *write_end)
{
	int ends[2];

	if (pipe2(ends, O_CLOEXEC) != 0 ||
	    fcntl(ends[0], F_SETFL, O_NONBLOCK) != 0)
		console_die("cannot create a pipe: %m");
	*write_end = ends[1];
	return ends[0];
}

void
move_copy_init(struct move_copy *m)
{
	const struct plan *p = m->plan;

	m->folder = arena_printf("%s/" DATA_MOVE_FOLDER, p->store);
	m->staging = arena_printf("%s/" MOVE_STAGING, p->store);
	m->config = arena_printf("%s/rill.json", m->folder);
	m->report = arena_printf("%s/" DATA_MOVE_REPORT, p->store);
	m->results = open_pipe(&m->rillctl->output);
	m->messages = open_pipe(&m->rillctl->errors);
	child_add(m->agent, p->programs.agent, "--config", m->config, END);
}

void
move_copy_fini(struct move_copy *m)
{
	job_progress_end(&m->progress);
}

static bool
check_written(const char *path, int error)
{
	if (error != 0)
		console_warn("cannot write to %s: %s", path, strerror(error));
	return error == 0;
}

/*
 * The node's limits are for new appends, and must not drop old events.  With
 * sign_in, rillctl does not advise an option that rill's user cannot give.
 */
static bool
write_staging_config(const struct move_copy *m)
{
	json_t *settings = json_pack("{ss si si si sO* sO* sO* ss ss}", "data",
	    m->staging, "max_event_bytes", MAX_EVENT_BYTES, "max_body_bytes",
	    MAX_EVENT_BYTES, "scavenge_hours", 0, "cache_mb",
	    json_object_get(m->plan->settings, "cache_mb"), "log_level",
	    json_object_get(m->plan->settings, "log_level"), "log_format",
	    json_object_get(m->plan->settings, "log_format"), "sign_in",
	    "required", "url",
	    plan_url(m->plan, m->plan->local, m->plan->port));
	char *text = json_dumps(settings, 0);
	const int error =
	    text == NULL ? ENOMEM : files_write(m->folder, "rill.json", text);

	free(text);
	json_decref(settings);
	return check_written(m->config, error);
}

/* Such as "rillctl: 12%, 3456 events". */
static bool
is_progress(struct slice line)
{
	return slice_starts(line, "rillctl: ") &&
	       memmem(line.p, MIN(line.n, strlen("rillctl: 100%,")), "%,", 2) !=
		   NULL;
}

static bool
append_to_report(const struct move_copy *m, struct slice lines)
{
	FILE *file = fopen(m->report, "ae");
	struct slice line;
	int error = 0;

	if (file == NULL)
		return check_written(m->report, errno);
	while (lines.n > 0)
		if (!is_progress(line = slice_take(&lines, '\n')))
			fprintf(file, "%.*s\n", (int)line.n, line.p);
	if (fflush(file) != 0 || ferror(file) || fdatasync(fileno(file)) != 0)
		error = errno;
	fclose(file);
	return check_written(m->report, error);
}

/* It may name streams, so it stays out of the log's files. */
static void
print_report_line(const struct move_copy *m, struct slice line)
{
	char text[LOG_LINE_SIZE];

	snprintf(text, sizeof(text), "%.*s", (int)line.n, line.p);
	if (console_is_for_person())
		fprintf(stderr, "%s\n", text);
	else if (line.n > 0)
		log_print(
		    STDERR_FILENO, &(struct log_line){.time = clock_now_ticks(),
				       .program = m->rillctl->name,
				       .pid = m->rillctl->pid,
				       .level = LOG_LEVEL_INFO,
				       .topic = "move",
				       .message = text});
}

static void
log_lines(struct move_copy *m, struct slice lines)
{
	struct slice line;

	while (lines.n > 0) {
		line = slice_take(&lines, '\n');
		print_report_line(m, line);
		if (slice_starts(line, MIGRATE_PROJECTIONS_ENABLED))
			m->has_enabled_projections = true;
	}
}

bool
move_copy_relay(struct move_copy *m)
{
	const char *last;
	ssize_t got;
	size_t n;

	while ((got = read(m->messages, m->unsent + m->nunsent,
		    sizeof(m->unsent) - m->nunsent)) > 0) {
		m->nunsent += (size_t)got;
		last = memrchr(m->unsent, '\n', m->nunsent);
		if (last == NULL && m->nunsent < sizeof(m->unsent))
			continue;
		n = last == NULL ? m->nunsent : (size_t)(last - m->unsent) + 1;
		log_lines(m, slice(m->unsent, n));
		if (!append_to_report(m, slice(m->unsent, n)))
			return false;
		m->nunsent -= n;
		memmove(m->unsent, m->unsent + n, m->nunsent);
	}
	return true;
}

/* The last pass starts groups and projections, which no later one can undo. */
static bool
start_rillctl(struct move_copy *m)
{
	const struct plan *p = m->plan;
	struct child *c = m->rillctl;

	if (!check_written(m->folder,
		move_state_set(p->store, MOVE_AHEAD, p->move.is_ahead)))
		return false;
	memset(c->arguments, 0, sizeof(c->arguments));
	c->narguments = 0;
	child_add(c, p->programs.rillctl, "--config", m->config, "migrate",
	    p->move.source, "--json", p->move.is_ahead ? "--ahead" : END, END);
	m->progress = job_progress_begin(p->store, JOB_MOVE);
	child_start(c);
	m->step = COPY_RUNNING;
	return true;
}

/* What rillctl has printed, or NULL.  The caller releases it. */
static json_t *
read_result(const struct move_copy *m)
{
	return json_loadfd(m->results, 0, NULL);
}

static json_int_t
result_number(const json_t *result, const char *key)
{
	return json_integer_value(json_object_get(result, key));
}

/* rillctl also fails if it has only left out streams that Rill cannot hold. */
static bool
check_complete(const struct move_copy *m, const json_t *result)
{
	const int status = m->rillctl->status;

	if (result_number(result, "largestEvent") > MAX_EVENT_BYTES) {
		console_warn("an event is larger than %d MiB, which is the "
			     "most that Rill can store",
		    MAX_EVENT_BYTES / MIB);
		return false;
	}
	if (WIFSIGNALED(status))
		console_warn("rillctl was killed by SIG%s",
		    sigabbrev_np(WTERMSIG(status)));
	return (status == 0 || status == W_EXITCODE(EX_DATAERR, 0)) &&
	       json_is_true(json_object_get(result, "complete"));
}

/* For the move.  Some network file systems report no size. */
static double
available_mib(const struct move_copy *m)
{
	struct stat own, source;
	struct statvfs disk;
	double mib;

	if (statvfs(m->folder, &disk) != 0 || disk.f_blocks == 0)
		return INFINITY;
	mib = (double)disk.f_bavail * (double)disk.f_frsize / MIB;
	if (m->plan->move.is_ahead && stat(m->folder, &own) == 0 &&
	    stat(m->plan->move.source, &source) == 0 &&
	    own.st_dev == source.st_dev)
		mib -= SERVER_MIB;
	return mib;
}

static bool
refuse_for_space(const struct move_copy *m)
{
	console_warn("there is not enough room%s; enlarge the volume, or mount "
		     "another one at %s",
	    m->plan->move.is_ahead ? " beside what KurrentDB needs to go on"
				   : "",
	    m->plan->store);
	return false;
}

/* Of its records.  rillctl reports a folder that cannot be read. */
static double
measure_log_mib(const char *path)
{
	struct folder_error ignored;
	struct folder f;
	uint64_t bytes = 0;
	size_t i;

	if (folder_open_running(&f, path, UINT64_MAX, &ignored))
		for (i = 0; i < f.n; i++)
			bytes += f.chunks[i].records_end;
	folder_close(&f);
	return (double)bytes / MIB;
}

/* A full disk only interrupts the move, so the worst case is not required. */
static bool
check_space(const struct move_copy *m)
{
	const double log = measure_log_mib(m->plan->move.source);
	const double usual = log * USUAL_SHARE + SPARE_MIB;
	const double worst = log * WORST_SHARE + SPARE_MIB + RESERVE_MIB;
	const double available = available_mib(m);

	if (isinf(available))
		return true;
	console_print("the move needs at least %.0f MiB, and %.0f MiB are free",
	    usual, MAX(available, 0));
	if (available < usual)
		return refuse_for_space(m);
	if (available < worst)
		console_warn("WARNING: with its reserve, and events that do "
			     "not compress, the node may need %.0f MiB",
		    worst);
	return true;
}

/* A staging store exists only once the space has been checked. */
static bool
begin_steps(struct move_copy *m)
{
	const struct plan *p = m->plan;
	const bool is_begun = access(m->staging, F_OK) == 0;

	if (p->move.is_ahead)
		console_print("copying the closed chunks of %s into %s; "
			      "KurrentDB can keep running",
		    p->move.source, p->store);
	else
		console_print("%s KurrentDB's data from %s into %s; the node "
			      "is not ready until that is done",
		    is_begun ? "resuming the move of" : "moving",
		    p->move.source, p->store);
	if (!write_staging_config(m) || (!is_begun && !check_space(m)) ||
	    !check_written(m->staging, files_make_dir(m->staging)))
		return false;
	child_start(m->agent);
	m->step = COPY_OPENING;
	return true;
}

static bool
is_staging_open(const struct move_copy *m)
{
	struct custody *custody;
	bool is_open;

	if (custody_open(&custody, m->staging) != ERR_OK)
		return false;
	is_open = custody_vouched(custody);
	custody_close(&custody);
	return is_open;
}

/* rillctl shows its progress in the staging store, where nobody looks. */
static bool
watch_rillctl(struct move_copy *m)
{
	const struct job_status job = job_progress_read(m->staging, JOB_MOVE);

	if (job.is_running)
		job_progress_update(m->progress,
		    (uint64_t)(job.ratio * UINT32_MAX), UINT32_MAX);
	return available_mib(m) >= 0 || refuse_for_space(m);
}

static bool
end_rillctl(struct move_copy *m)
{
	json_t *result = read_result(m);

	job_progress_end(&m->progress);
	if (json_is_true(json_object_get(result, "diverged"))) {
		console_print(
		    "Rill has served nothing yet, so the move starts over");
		m->step = COPY_CANCELING;
	} else if (check_complete(m, result)) {
		child_signal(m->agent, SIGTERM);
		m->step = COPY_CLOSING;
	}
	json_decref(result);
	return m->step != COPY_RUNNING;
}

static bool
end_steps(struct move_copy *m)
{
	if (m->plan->move.is_ahead) {
		console_print(
		    "done. Run this again to catch up; to switch, stop "
		    "KurrentDB and start rill without --move-ahead");
		m->step = COPY_AHEAD_DONE;
		return true;
	}
	m->step = COPY_IDLE;
	if (!move_plan_is_current(m->plan)) {
		console_warn("KurrentDB's log has changed during the move; "
			     "stop the server that writes to it");
		return false;
	}
	console_print(
	    "the events are copied; %s lists what was left out", m->report);
	if (m->has_enabled_projections && !m->plan->wants_projector)
		console_warn("WARNING: the enabled projections will not run "
			     "until you start the node %s",
		    m->plan->as_kurrentdb ? "with --run-projections=All"
					  : "without --no-projector");
	return check_written(
	    m->folder, move_state_set(m->plan->store, MOVE_STAGED, true));
}

static bool
is_copy_wanted(const struct plan *p)
{
	if (p->move.is_ahead)
		return true;
	return move_state_has(p->store, MOVE_PENDING) &&
	       !move_state_has(p->store, MOVE_STAGED) &&
	       (!plan_has_cluster(p) || move_state_has(p->store, MOVE_CHOSEN));
}

static bool
cancel_steps(struct move_copy *m)
{
	if (m->step != COPY_CANCELING) {
		console_print("another node is the source now; this one drops "
			      "its own move");
		m->step = COPY_CANCELING;
	}
	if (m->rillctl->is_running || m->agent->is_running) {
		child_signal(
		    m->rillctl->is_running ? m->rillctl : m->agent, SIGTERM);
		return true;
	}
	json_decref(read_result(m));
	job_progress_end(&m->progress);
	unlink(m->report);
	m->step = COPY_IDLE;
	return check_written(m->staging, temporary_folder_remove(m->staging));
}

static bool
run_step(struct move_copy *m)
{
	if (m->step == COPY_CANCELING || !is_copy_wanted(m->plan))
		return m->step == COPY_IDLE || cancel_steps(m);
	if (m->step == COPY_IDLE)
		return begin_steps(m);
	if (!m->agent->is_running) {
		if (m->step == COPY_CLOSING && m->agent->status == 0)
			return end_steps(m);
		console_warn("%s exited unexpectedly", m->agent->name);
		return false;
	}
	if (m->step == COPY_OPENING && is_staging_open(m))
		return start_rillctl(m);
	if (m->step == COPY_RUNNING)
		return m->rillctl->is_running ? watch_rillctl(m)
					      : end_rillctl(m);
	return true;
}

bool
move_copy_advance(struct move_copy *m)
{
	if (!move_copy_relay(m) || !run_step(m)) {
		console_error("the move has failed. KurrentDB's files are "
			      "unchanged, and the next start tries again");
		return false;
	}
	if (m->step != COPY_IDLE || m->plan->move.is_ahead ||
	    move_state_has(m->plan->store, MOVE_UNREADY))
		return true;
	return check_written(m->folder, temporary_folder_remove(m->folder));
}

bool
move_copy_is_done(const struct move_copy *m)
{
	return m->step == COPY_AHEAD_DONE ||
	       (m->step == COPY_IDLE && access(m->folder, F_OK) != 0);
}
