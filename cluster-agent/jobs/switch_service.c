#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

#include "cluster-agent/agent.h"
#include "cluster-agent/jobs/switch_service.h"
#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/backoff.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/logging/log.h"
#include "lib/program_path.h"
#include "lib/spawn.h"
#include "store/process/switch_status.h"
#include "store/process/background_job.h"
#include "store/process/role.h"
#include "store/process/store.h"
#include "store/process/switch_home.h"
#include "store/process/switch_lock.h"
#include "store/process/transaction.h"

#define TOPIC   "switch"
#define PREFIX  "rillctl: "
#define POLL_MS 50
#define END_MS  3000 /* then a child that does not end is killed */

/* Pauses after failures.  A child that has run for the longest starts anew. */
#define FIRST_PAUSE_MS 500
#define MAX_PAUSE_MS   30000
#define MAX_FAILURES   16u /* that are counted from a note */

struct service {
	unsigned int failures; /* in a row */
	int64_t next_ms;       /* no child starts before */
	int64_t failed;        /* when its status was written, in ticks */
	int64_t began;         /* this job, likewise; 0: not yet */
	char why[JOB_WHY_SIZE];
};

/*
 * A child that dies inside the store ends the agent too, for a recovery.  So
 * that the pauses still grow, the lock's file has this while a child runs.
 */
struct note {
	pid_t supervisor;      /* the agent's parent */
	unsigned int failures; /* if this child fails too; 0: none runs */
	int64_t begun_ms;
};

struct child {
	pid_t pid;  /* 0: it was the last agent's */
	int output; /* both its standard output and its errors */
	int status;
	char line[SWITCH_SENTENCE_SIZE]; /* a longer one is split */
	size_t n;
	char complaint[SWITCH_SENTENCE_SIZE]; /* its last one */
};

/* Returns 0 or an errno. */
static int
start_child(struct child *c, const struct conf *conf)
{
	const char *const arguments[] = {
	    "rillctl", "switch", "run", "--config", conf->path, NULL};
	char *path;
	int ends[2], error;

	if (pipe2(ends, O_CLOEXEC) != 0)
		return errno;
	fcntl(ends[0], F_SETFL, O_NONBLOCK);
	path = program_path_of(PROGRAM_RILLCTL);
	c->output = ends[0];
	c->pid = spawn_program(&(struct spawn){.path = path,
				   .arguments = arguments,
				   .input = SPAWN_NULL,
				   .output = ends[1],
				   .errors = ends[1],
				   .closes_others = true},
	    SIGKILL);
	error = c->pid < 0 ? errno : 0;
	close(ends[1]);
	if (error != 0)
		close(ends[0]);
	free(path);
	return error;
}

static void
log_line(struct child *c)
{
	const char *text = c->line;

	c->line[c->n] = '\0';
	c->n = 0;
	if (strncmp(text, PREFIX, strlen(PREFIX)) == 0) {
		snprintf(c->complaint, sizeof(c->complaint), "%s",
		    text + strlen(PREFIX));
		log_warn(TOPIC, "%s", c->complaint);
	} else if (text[0] != '\0') {
		log_info(TOPIC, "%s", text);
	}
}

static void
pass_lines(struct child *c)
{
	char bytes[4096];
	ssize_t i, n;

	while ((n = read(c->output, bytes, sizeof(bytes))) > 0)
		for (i = 0; i < n; i++) {
			if (bytes[i] != '\n')
				c->line[c->n++] = bytes[i];
			if (bytes[i] == '\n' || c->n == sizeof(c->line) - 1)
				log_line(c);
		}
}

static bool
has_ended(struct child *c)
{
	const bool is_gone = waitpid(c->pid, &c->status, WNOHANG) != 0;

	pass_lines(c);
	return is_gone;
}

/* To be killed inside the store would cost a recovery. */
static void
end_child(struct child *c)
{
	const int64_t deadline = clock_mono_ms() + END_MS;

	kill(c->pid, SIGTERM);
	while (!has_ended(c)) {
		if (clock_mono_ms() >= deadline) {
			kill(c->pid, SIGKILL);
			spawn_wait(c->pid);
			return;
		}
		clock_sleep_ms(POLL_MS / 5);
	}
}

/* False: it was ended, because the agent stops or is no longer master. */
static bool
await_child(struct background_job *job, struct child *c)
{
	const struct agent *a = job->arg;

	while (!has_ended(c))
		if (!role_is_master(a->role, NULL) ||
		    !background_job_sleep(job, POLL_MS)) {
			end_child(c);
			return false;
		}
	return true;
}

static void
explain_end(char why[SWITCH_SENTENCE_SIZE], const struct child *c)
{
	if (c->pid == 0)
		snprintf(why, SWITCH_SENTENCE_SIZE,
		    "`rillctl switch run` has ended with a recovery of the "
		    "store.");
	else if (WIFSIGNALED(c->status))
		snprintf(why, SWITCH_SENTENCE_SIZE,
		    "`rillctl switch run` was killed by signal %d.",
		    WTERMSIG(c->status));
	else if (WEXITSTATUS(c->status) == SPAWN_FAILED)
		snprintf(why, SWITCH_SENTENCE_SIZE,
		    "The agent cannot run rillctl. Install both together.");
	else if (c->complaint[0] == '\0')
		snprintf(why, SWITCH_SENTENCE_SIZE,
		    "`rillctl switch run` exited with %d; see the log.",
		    WEXITSTATUS(c->status));
	else
		snprintf(why, SWITCH_SENTENCE_SIZE, "%s", c->complaint);
}

/* The last figures stay. */
static enum err
record_failure(const struct agent *a, struct service *s,
    enum switch_phase phase, const struct child *c)
{
	struct switch_report r;
	enum err e = transaction_read(a->store, switch_report_get, &r);

	s->next_ms = clock_mono_ms() +
		     backoff_ms(++s->failures, FIRST_PAUSE_MS, MAX_PAUSE_MS);
	if (e != ERR_OK || r.status.is_stopped || r.state.phase != phase)
		return e;
	r.status.rate = 0;
	r.status.is_waiting = true;
	r.status.is_stopped = WIFEXITED(c->status) &&
			      WEXITSTATUS(c->status) == SWITCH_EXIT_STOPPED;
	explain_end(r.status.sentence, c);
	if (r.status.is_stopped)
		log_error(TOPIC, "it has stopped until a person acts");
	else if (c->complaint[0] == '\0')
		log_warn(TOPIC, "%s", r.status.sentence);
	e = transaction_write(a->store, switch_report_put, &r);
	s->failed = r.written;
	return e;
}

/* If it cannot be written, a child that crashes is only started sooner. */
static void
leave_note(int lock, unsigned int failures)
{
	const struct note note = {.supervisor = getppid(),
	    .failures = failures,
	    .begun_ms = clock_mono_ms()};

	if (pwrite(lock, &note, sizeof(note), 0) < 0)
		log_debug(TOPIC, "cannot write a note: %s", strerror(errno));
}

/* Whether the last agent has ended beside a child, and how often in a row. */
static bool
take_note(int lock, struct service *s)
{
	struct note note;

	if (pread(lock, &note, sizeof(note), 0) != sizeof(note) ||
	    note.failures == 0 || note.supervisor != getppid())
		return false;
	leave_note(lock, 0);
	s->failures = clock_mono_ms() - note.begun_ms > MAX_PAUSE_MS
			  ? 0
			  : MIN(note.failures - 1, MAX_FAILURES);
	return true;
}

static enum err
run_child(struct background_job *job, struct service *s,
    enum switch_phase phase, int lock)
{
	const struct agent *a = job->arg;
	const int64_t begun_ms = clock_mono_ms();
	struct child c = {.pid = 0};
	bool has_failed;

	if ((errno = start_child(&c, a->conf)) != 0) {
		snprintf(s->why, sizeof(s->why),
		    "rillctl cannot be started: %s", strerror(errno));
		job->why = s->why;
		return ERR_IO;
	}
	leave_note(lock, s->failures + 1);
	has_failed = await_child(job, &c) && c.status != 0;
	if (!has_failed || !WIFSIGNALED(c.status))
		leave_note(lock, 0);
	log_line(&c);
	close(c.output);
	if (!has_failed || clock_mono_ms() - begun_ms > MAX_PAUSE_MS)
		s->failures = 0;
	return has_failed ? record_failure(a, s, phase, &c) : ERR_OK;
}

static enum err
tend_child(struct background_job *job, const struct switch_report *r, int lock)
{
	struct service *s = background_job_state(job, sizeof(*s));

	/* A command has written since the failure, and may have mended it. */
	if (r->written != s->failed)
		s->failures = 0;
	if (switch_lock_is_wanted(lock) ||
	    (s->failures > 0 && clock_mono_ms() < s->next_ms))
		return ERR_OK;
	if (s->failures == 0 && take_note(lock, s))
		return record_failure(
		    job->arg, s, r->state.phase, &(struct child){.pid = 0});
	return run_child(job, s, r->state.phase, lock);
}

/*
 * A replica whose master has worked since it started is a member of the real
 * cluster, wherever its disk has come from.
 */
static enum err
tend_replica(struct background_job *job, const struct switch_report *r)
{
	const struct agent *a = job->arg;
	struct service *s = background_job_state(job, sizeof(*s));

	if (s->began == 0)
		s->began = clock_now_ticks();
	return switch_home_settle(a->store, a->conf,
	    r->written > s->began && switch_report_health(r) == SWITCH_RUNNING,
	    &(bool){false});
}

enum err
switch_service_step(struct background_job *job)
{
	const struct agent *a = job->arg;
	struct switch_report r;
	struct role_view view;
	enum err e;
	int lock;

	role_look(a->role, &view);
	if ((view.kind != ROLE_MASTER && view.kind != ROLE_REPLICA) ||
	    !store_is_open(a->store))
		return ERR_OK;
	e = transaction_read(a->store, switch_report_get, &r);
	if (view.kind == ROLE_REPLICA)
		return e == ERR_OK && r.state.phase != SWITCH_NONE
			   ? tend_replica(job, &r)
			   : ERR_OK;
	if (e != ERR_OK || !switch_phase_has_service(r.state.phase) ||
	    r.status.is_stopped)
		return e;
	if ((lock = switch_lock_open(a->conf->data)) < 0) {
		job->why =
		    "the data folder's " DATA_SWITCH_LOCK " cannot be opened";
		return ERR_IO;
	}
	job->pause_ms = 2 * POLL_MS;
	e = tend_child(job, &r, lock);
	close(lock);
	return e;
}
