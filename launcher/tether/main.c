/*
 * rill-tether - starts a process for a parent that cannot do it well itself:
 * lighttpd, a shell, or Node.js.
 */
#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <sysexits.h>

#include "lib/clock.h"
#include "lib/program_path.h"
#include "lib/spawn.h"
#include "store/process/ipc/reset_link.h"

#define KILLED_BY 128 /* plus the signal, as shells report it */

/* A worker that cannot even start must not keep a processor busy. */
#define QUICK_DEATH_MS   1500
#define MAX_QUICK_DEATHS 20

static const char usage[] =
    "usage: rill-tether\n"
    "       rill-tether [--sandbox] PARENT PROGRAM [ARGUMENT...]\n"
    "       rill-tether --limit PID RESOURCE=NUMBER...\n"
    "\n"
    "Rill's other programs run this one.\n"
    "\n"
    "Without arguments, keep the worker $RILL_WORKER running until SIGTERM.\n"
    "Otherwise become PROGRAM, which gets SIGTERM when the process PARENT,\n"
    "which runs this, has ended.\n"
    "\n"
    "  --sandbox  PROGRAM gets SIGKILL instead, and can gain no privileges\n"
    "  --limit    set limits of a process: core, data, fsize, nofile, nproc\n";

static int
refuse_usage(void)
{
	fputs(usage, stderr);
	return EX_USAGE;
}

static int
fail(int status, const char *action, const char *object)
{
	fprintf(stderr, "rill-tether: cannot %s %s: %s\n", action, object,
	    strerror(errno));
	return status;
}

/* -1: it is not a whole number up to max. */
static int64_t
parse_number(const char *text, int64_t max)
{
	char *end;
	const uintmax_t n = strtoumax(text, &end, 10);

	return end > text && *end == '\0' && n <= (uintmax_t)max ? (int64_t)n
								 : -1;
}

/* Returns only if that fails, with the exit status. */
static int
become(const char *const *command)
{
	spawn_exec(&(struct spawn){.path = command[0], .arguments = command});
	return fail(SPAWN_FAILED, "run", command[0]);
}

/* The signals are blocked.  Returns its status; -1: it was told to stop. */
static int
run_worker(const char *path, const sigset_t *signals)
{
	const pid_t worker = spawn_fork(SIGTERM);
	bool is_stopping = false;
	int status, caught;

	if (worker == 0)
		_Exit(become((const char *[]){path, NULL}));
	if (worker < 0)
		return fail(SPAWN_FAILED, "start", path);
	while (waitpid(worker, &status, WNOHANG) != worker)
		if (sigwait(signals, &caught) == 0 && caught != SIGCHLD) {
			kill(worker, SIGTERM);
			is_stopping = true;
		}
	if (is_stopping)
		return -1;
	return WIFSIGNALED(status) ? KILLED_BY + WTERMSIG(status)
				   : WEXITSTATUS(status);
}

static const struct timespec *
choose_pause(int quick_deaths)
{
	static const struct timespec none = {0}, brief = {.tv_nsec = 100000000},
				     second = {.tv_sec = 1};

	if (quick_deaths == 0)
		return &none;
	return quick_deaths > MAX_QUICK_DEATHS ? &second : &brief;
}

/*
 * This process holds the socket (descriptor 0) open, so requests wait there
 * while a worker that died is replaced.  lighttpd's own restart refuses them,
 * for 1 to 2 s.
 */
static int
keep_worker(const char *path)
{
	sigset_t stop, stop_or_death;
	int status, quick_deaths = 0;
	int64_t started_ms;
	char text[16];

	sigemptyset(&stop);
	sigaddset(&stop, SIGINT);
	sigaddset(&stop, SIGTERM);
	stop_or_death = stop;
	sigaddset(&stop_or_death, SIGCHLD);
	signal(SIGCHLD, SIG_DFL);
	sigprocmask(SIG_BLOCK, &stop_or_death, NULL);
	for (;;) {
		started_ms = clock_mono_ms();
		if ((status = run_worker(path, &stop_or_death)) < 0)
			return EX_OK;
		unsetenv("RILL_LAST_STATUS");
		if (status == RESET_EXIT_STATUS)
			continue;
		snprintf(text, sizeof(text), "%d", status);
		setenv("RILL_LAST_STATUS", text, 1); /* the next one logs it */
		if (clock_mono_ms() - started_ms > QUICK_DEATH_MS)
			quick_deaths = 0;
		else if (quick_deaths <= MAX_QUICK_DEATHS)
			quick_deaths++;
		if (sigtimedwait(&stop, NULL, choose_pause(quick_deaths)) > 0)
			return EX_OK;
	}
}

/* words: PARENT PROGRAM [ARGUMENT...] */
static int
run_tied(char **words, int death_signal)
{
	int64_t parent;

	if (words[0] == NULL || words[1] == NULL ||
	    (parent = parse_number(words[0], INT_MAX)) <= 0)
		return refuse_usage();
	if (!spawn_tie((pid_t)parent, death_signal))
		return SPAWN_FAILED;
	return become((const char *const *)words + 1);
}

/* words: PID RESOURCE=NUMBER... */
static int
set_limits(char **words)
{
	int64_t pid, limit;
	char *equals;

	if (*words == NULL || (pid = parse_number(*words, INT_MAX)) <= 0)
		return refuse_usage();
	while (*++words != NULL) {
		if ((equals = strchr(*words, '=')) == NULL ||
		    (limit = parse_number(equals + 1, INT64_MAX)) < 0)
			return refuse_usage();
		*equals = '\0';
		if (!spawn_limit((pid_t)pid, *words, (uint64_t)limit))
			return fail(EX_OSERR, "limit", *words);
	}
	return EX_OK;
}

int
main(int argc, char **argv)
{
	const char *worker = getenv("RILL_WORKER");

	program_path_init(PROGRAM_TETHER);
	if (argc < 2)
		return worker != NULL ? keep_worker(worker) : refuse_usage();
	if (strcmp(argv[1], "--limit") == 0)
		return set_limits(argv + 2);
	if (strcmp(argv[1], "--sandbox") != 0)
		return run_tied(argv + 1, SIGTERM);
	if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0)
		return fail(EX_OSERR, "give up", "privileges");
	return run_tied(argv + 2, SIGKILL);
}
