#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <sysexits.h>

#include "cluster-agent/agent.h"
#include "cluster-agent/jobs/drill_timer.h"
#include "lib/backoff.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/logging/log.h"
#include "lib/program_path.h"
#include "lib/spawn.h"
#include "store/maintenance/scratch/drill.h"
#include "store/maintenance/scratch/scratch_store.h"
#include "store/maintenance/verify.h"
#include "store/problems/problems.h"
#include "store/process/background_job.h"

#define TOPIC   "drill"
#define RETRIES 8
#define POLL_MS 50

#define TICKS_PER_HOUR ((int64_t)3600 * CLOCK_TICKS_PER_S)

/* Pauses: after a drill could not begin; at most, and after it gave way. */
#define FIRST_PAUSE_MS 1000
#define LONG_PAUSE_MS  (15 * 60 * 1000)

struct timer {
	int64_t next_ms;     /* no drill begins before; in clock_mono_ms() */
	unsigned int misses; /* drills in a row that could not begin */
	char why[SCRATCH_WHY_SIZE];
};

/* A failed drill is repeated after an hour, which is the shortest period. */
static bool
is_due(const struct conf *conf)
{
	struct drill_record r;

	drill_record_read(&r, conf->data);
	if (r.since == 0) {
		r.since = clock_now_ticks();
		drill_record_write(&r, conf->data);
	}
	return clock_has_elapsed(
	    r.ended, (r.error[0] != '\0' ? 1 : conf->backup_drill_hours) *
			 TICKS_PER_HOUR);
}

/* False: it had to give way, or the agent is stopping. */
static bool
await_child(struct background_job *job, pid_t child, int *status)
{
	const struct agent *a = job->arg;

	while (waitpid(child, status, WNOHANG) == 0)
		if (scratch_folder_is_wanted(a->conf->data) ||
		    !background_job_sleep(job, POLL_MS)) {
			kill(child, SIGKILL);
			spawn_wait(child);
			return false;
		}
	return true;
}

static void
record_failure(
    const struct conf *conf, const struct scratch_store *s, const char *why)
{
	log_error(TOPIC, "the drill has failed: %s", why);
	drill_record_outcome(conf->data, s, why);
}

/* The pause also holds if the outcome could not be written. */
static void
run_drill(struct background_job *job, struct timer *t)
{
	static const char *const arguments[] = {"rill-agent", "--drill", NULL};
	const struct conf *conf = ((const struct agent *)job->arg)->conf;
	const pid_t child =
	    spawn_program(&(struct spawn){.path = program_path_self(),
			      .arguments = arguments,
			      .closes_others = true},
		SIGKILL);
	int64_t pause_ms = LONG_PAUSE_MS;
	char why[100] = "";
	int status = 0;

	if (child < 0)
		snprintf(why, sizeof(why), "Its process cannot be started: %s.",
		    strerror(errno));
	else if (!await_child(job, child, &status))
		log_info(TOPIC, "the drill gives way, and is repeated later");
	else if (WIFSIGNALED(status))
		snprintf(why, sizeof(why),
		    "Its process was killed by signal %d; it may lack memory.",
		    WTERMSIG(status));
	else if (WEXITSTATUS(status) == EX_TEMPFAIL)
		pause_ms = backoff_ms(++t->misses, FIRST_PAUSE_MS, pause_ms);
	else if (WEXITSTATUS(status) != EX_OK)
		snprintf(why, sizeof(why),
		    "Its process exited with %d; see the log.",
		    WEXITSTATUS(status));
	else
		t->misses = 0;
	if (why[0] != '\0')
		record_failure(conf, NULL, why);
	t->next_ms = clock_mono_ms() + pause_ms;
}

enum err
drill_timer_step(struct background_job *job)
{
	const struct conf *conf = ((const struct agent *)job->arg)->conf;
	struct timer *t = background_job_state(job, sizeof(*t));
	enum err e;

	if (conf->backup_drill_hours > 0 && clock_mono_ms() >= t->next_ms &&
	    is_due(conf))
		run_drill(job, t);
	e = scratch_folder_sweep(conf->data, 0, t->why);
	job->why = t->why;
	return e == ERR_BUSY ? ERR_OK : e;
}

/* A drill may take up to a period before it counts as overdue. */
void
drill_timer_report(const struct conf *conf, struct problems *list)
{
	const int64_t hours = 2 * (int64_t)conf->backup_drill_hours;
	struct problem p = {.kind = PROBLEM_BACKUP_FAILING,
	    .advice = "Run `rillctl backup drill`, and remove the cause if it "
		      "fails. A drill that passes ends this problem."};
	char cause[DRILL_ERROR_SIZE + 40];
	struct drill_record r;
	int64_t last;

	if (hours == 0)
		return;
	drill_record_read(&r, conf->data);
	last = r.passed != 0 ? r.passed : r.since;
	if (r.error[0] != '\0')
		snprintf(
		    cause, sizeof(cause), "The last drill failed. %s", r.error);
	else if (last != 0 && clock_has_elapsed(last, hours * TICKS_PER_HOUR))
		snprintf(cause, sizeof(cause),
		    "No drill has passed for %" PRId64 " hours.", hours);
	else
		return;
	p.cause = slice_str(cause);
	problems_add(list, &p);
}

static void
log_fault(void *unused, const char *sentence)
{
	(void)unused;
	log_error(TOPIC, "%s", sentence);
}

/* A new backup has no snapshot yet.  If that lasts, the drill is overdue. */
static int
conclude(const struct scratch_store *s, enum err e)
{
	const struct conf *conf = s->request.conf;
	const char *error = drill_explain(s, e);
	struct drill_record r;

	drill_record_read(&r, conf->data);
	if (e == ERR_NO_EVENT && r.passed == 0)
		return EX_TEMPFAIL;
	if (error != NULL) {
		record_failure(conf, s, error);
		return EX_OK;
	}
	drill_record_outcome(conf->data, s, NULL);
	log_info(TOPIC,
	    "the drill has restored and verified %" PRIu64 " events",
	    s->request.restore.verify->events);
	return EX_OK;
}

int
drill_timer_run_child(const struct conf *conf)
{
	struct repository r = {
	    .bucket = {.url = conf->backup_url, .retries = RETRIES}};
	struct verify v = {.on_fault = log_fault};
	struct scratch_store s = {.folder.data = conf->data,
	    .request = {.repository = &r, .conf = conf, .restore.verify = &v}};
	enum err e;
	int status;

	if (conf->backup_url == NULL)
		return EX_CONFIG;
	if ((e = scratch_folder_claim(&s.folder, 0)) == ERR_BUSY)
		return EX_TEMPFAIL;
	if (e != ERR_OK)
		snprintf(s.why, sizeof(s.why), "%s", s.folder.why);
	else if ((e = repository_open(&r, conf->backup_key_file)) != ERR_OK)
		snprintf(s.why, sizeof(s.why), "%s", r.bucket.why);
	else
		e = scratch_store_restore(&s);
	scratch_folder_release(&s.folder); /* the job reports what stays */
	status = conclude(&s, e);
	catalog_fini(&s.plan.catalog);
	repository_close(&r);
	return status;
}
