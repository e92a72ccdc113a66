#include "config.h"

#include <errno.h>
#include <pwd.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <time.h>
#include <unistd.h>

#include "cluster-agent/continuous_backup/start_gate.h"
#include "cluster-agent/recovery_custodian.h"
#include "lib/backoff.h"
#include "cluster-agent/supervisor.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/ballast.h"
#include "lib/files/file_system.h"
#include "lib/logging/log.h"
#include "lib/net/node_socket.h"
#include "lib/shell_word.h"
#include "lib/spawn.h"
#include "lib/systemd.h"
#include "store/process/custody.h"

#define FIRST_PAUSE_MS 100
#define LAST_PAUSE_MS  2000
#define CALM_MS        5000 /* a child that lived so long is no failure */
#define LOOK_MS        50   /* whether the child makes progress */
#define START_MS       5000 /* the longest that systemd is kept waiting */

struct supervisor {
	const struct conf *conf;
	struct custody *custody;
	struct start_memory *memory; /* shared with each child */
	sigset_t signals;
	pid_t child;
	bool stopping;
	bool is_shut_down;
	unsigned int failures; /* of custodians that did not live long */
	int64_t started_ms;
	const char *status; /* what systemd was last told; NULL: nothing */
};

/* Say whose it is, and what helps. */
static int
refuse_folder(const char *dir, const char *how, int error)
{
	const struct passwd *owner;
	struct stat st;
	char *word = shell_word(dir);

	log_error("agent", "%s cannot be %s: %s", dir, how, strerror(error));
	if (error == ENOSPC || error == EDQUOT)
		log_error("agent", "free some space, or enlarge the volume");
	else if (error == EROFS)
		log_error("agent",
		    "if its volume is read-only, mount it for writing. The "
		    "systemd units can only write under /var/lib/rill: add "
		    "%s to ReadWritePaths= with `systemctl edit rill-agent "
		    "rill-fcgi`",
		    dir);
	else if (stat(dir, &st) != 0)
		log_error("agent", "create it as root: `install -d -o %u %s`",
		    geteuid(), word);
	else if ((owner = getpwuid(st.st_uid)) != NULL)
		log_error("agent",
		    "it belongs to %s; run the agent as that user, or run this "
		    "as root: `chown -R %u %s`",
		    owner->pw_name, geteuid(), word);
	free(word);
	return EX_CANTCREAT;
}

static int
claim_folder(struct supervisor *s)
{
	const char *dir = s->conf->data;
	char why[FILE_SYSTEM_WHY_SIZE];
	int error;

	if (mkdir(dir, 0700) != 0 && errno != EEXIST)
		return refuse_folder(dir, "created", errno);
	if (custody_open(&s->custody, dir) != ERR_OK)
		return refuse_folder(dir, "written", errno);
	if (!file_system_check(dir, why)) {
		log_error("agent", "%s", why);
		return EX_CONFIG;
	}
	if (custody_claim(s->custody) != ERR_OK) {
		log_error(
		    "agent", "another rill-agent is already managing %s", dir);
		return EX_TEMPFAIL;
	}
	if ((error = node_socket_place(dir)) != 0) {
		log_error("agent", NODE_SOCKET_NOWHERE, dir, strerror(error));
		return EX_CANTCREAT;
	}
	log_keep_recent(s->conf, true);
	return EX_OK;
}

/* It stays if another of the node's programs has a socket there. */
static void
remove_runtime_folder(const char *dir)
{
	char *runtime = node_socket_runtime_folder(dir);

	if (runtime != NULL)
		rmdir(runtime);
	free(runtime);
}

/* This runs in the child. */
static void
become_custodian(struct supervisor *s)
{
	/* The claim stays with the parent's descriptor. */
	custody_close(&s->custody);
	ballast_release(s->conf->data, BALLAST_START_BYTES, 0);
	_exit(custodian_run(s->conf, s->memory));
}

/* Whether it is one that asks the agent to stop. */
static bool
take_signal(struct supervisor *s, int sig)
{
	if (sig != SIGTERM && sig != SIGINT && sig != SIGUSR1)
		return false;
	s->is_shut_down |= sig == SIGUSR1;
	s->stopping = true;
	return true;
}

static void
notify_systemd(struct supervisor *s)
{
	const char *status;

	if (custody_vouched(s->custody))
		status = "The store is open";
	else if (s->status == NULL &&
		 clock_mono_ms() < s->started_ms + START_MS)
		return;
	else if (s->conf->cluster != NULL)
		status = "Recovering the store, or waiting for the cluster";
	else
		status = "Recovering the store";
	if (s->status == NULL || strcmp(status, s->status) != 0)
		systemd_notify("READY=1\nSTATUS=%s", status);
	s->status = status;
}

/*
 * Wait for the child's end, passing on the wish to stop.  One that makes no
 * progress is ended; if it waits for a disk that hangs, when the disk answers.
 */
static int
await_child(struct supervisor *s)
{
	struct timespec step = {0, LOOK_MS * 1000000};
	bool was_ended = false;
	int status;

	for (;;) {
		if (take_signal(s, sigtimedwait(&s->signals, NULL, &step)))
			kill(s->child, SIGTERM);
		if (!was_ended && custody_agent_stands_still(s->custody)) {
			log_warn("agent",
			    "the custodian is not making progress, killing it");
			kill(s->child, SIGKILL);
			was_ended = true;
		}
		if (!s->stopping)
			notify_systemd(s);
		if (waitpid(s->child, &status, WNOHANG) == s->child)
			return status;
	}
}

/* Sleep, unless a signal asks to stop. */
static void
take_pause(struct supervisor *s)
{
	const int64_t ms =
	    backoff_ms(++s->failures, FIRST_PAUSE_MS, LAST_PAUSE_MS);
	const struct timespec t = {ms / 1000, ms % 1000 * 1000000};

	take_signal(s, sigtimedwait(&s->signals, NULL, &t));
}

static void
judge_end(struct supervisor *s, int status, int64_t lived_ms)
{
	if (lived_ms >= CALM_MS)
		s->failures = 0;
	if (WIFEXITED(status) && WEXITSTATUS(status) == EX_TEMPFAIL)
		return; /* at once */
	if (WIFSIGNALED(status))
		log_warn("agent", "the custodian was killed by signal %d",
		    WTERMSIG(status));
	/* One that was killed, or had lived for long, begins again at once. */
	if (WIFSIGNALED(status) &&
	    (WTERMSIG(status) == SIGKILL || lived_ms >= CALM_MS))
		return;
	take_pause(s);
}

static int
supervise(struct supervisor *s)
{
	bool is_first = true;
	int64_t start;
	int status;

	for (; !s->stopping; is_first = false) {
		start = clock_mono_ms();
		if ((s->child = spawn_fork(SIGKILL)) == 0)
			become_custodian(s);
		if (s->child < 0) {
			log_error("agent", "fork: %s", strerror(errno));
			return EX_OSERR;
		}
		status = await_child(s);
		/* Later, the files that it names may just be being replaced. */
		if (is_first && WIFEXITED(status) &&
		    WEXITSTATUS(status) == EX_CONFIG)
			return EX_CONFIG;
		if (s->stopping && WIFEXITED(status))
			return WEXITSTATUS(status) == EX_TEMPFAIL
				   ? EX_OK
				   : WEXITSTATUS(status);
		if (!s->stopping)
			judge_end(s, status, clock_mono_ms() - start);
	}
	return EX_OK;
}

int
supervisor_run(const struct conf *conf)
{
	struct supervisor s = {.conf = conf, .started_ms = clock_mono_ms()};
	int status;

	s.memory = mmap(NULL, sizeof(*s.memory), PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (s.memory == MAP_FAILED) {
		log_error("agent", "mmap: %s", strerror(errno));
		return EX_OSERR;
	}
	sigemptyset(&s.signals);
	sigaddset(&s.signals, SIGTERM);
	sigaddset(&s.signals, SIGINT);
	sigaddset(&s.signals, SIGUSR1);
	sigaddset(&s.signals, SIGCHLD);
	sigprocmask(SIG_BLOCK, &s.signals, NULL);
	/* A write beyond the limit on a file's size fails, and kills nobody. */
	signal(SIGXFSZ, SIG_IGN);
	if ((status = claim_folder(&s)) == EX_OK) {
		status = supervise(&s);
		remove_runtime_folder(conf->data);
	}
	custody_close(&s.custody);
	return status == EX_OK && s.is_shut_down ? SUPERVISOR_SHUT_DOWN
						 : status;
}

void
supervisor_shut_down(void)
{
	log_info("agent", "shutting down at a client's request");
	kill(getppid(), SIGUSR1);
}
