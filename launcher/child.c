#include "config.h"

#include <assert.h>
#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "launcher/child.h"
#include "launcher/console.h"
#include "lib/clock.h"

#define CANNOT_RUN 127

void
child_add(struct child *c, ...)
{
	const char *argument;
	va_list ap;

	va_start(ap, c);
	while ((argument = va_arg(ap, const char *)) != NULL) {
		assert(c->narguments < CHILD_MAX_ARGUMENTS - 1);
		c->arguments[c->narguments++] = argument;
	}
	va_end(ap);
}

/* The parent may have died before the kernel was told to watch it. */
static void
execute(const struct child *c, pid_t parent)
{
	sigset_t none;

	setsid();
	prctl(PR_SET_PDEATHSIG, SIGTERM);
	if (getppid() != parent)
		_exit(CANNOT_RUN);
	dup2(open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
	if (c->output != 0)
		dup2(c->output, STDOUT_FILENO);
	if (c->errors != 0)
		dup2(c->errors, STDERR_FILENO);
	unsetenv("NOTIFY_SOCKET"); /* rill speaks for the whole node */
	signal(SIGPIPE, SIG_DFL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	execv(c->arguments[0], (char *const *)(uintptr_t)c->arguments);
	console_warn("cannot run %s: %m", c->arguments[0]);
	_exit(CANNOT_RUN);
}

void
child_start(struct child *c)
{
	pid_t parent = getpid(), pid = fork();
	char path[64];
	FILE *file;

	if (pid == 0)
		execute(c, parent);
	c->started_ms = clock_mono_ms();
	c->is_running = pid > 0;
	c->status = W_EXITCODE(CANNOT_RUN, 0);
	if (pid < 0) {
		console_warn("cannot start %s: %m", c->name);
		return;
	}
	c->pid = pid;
	snprintf(path, sizeof(path), "%s.pid", c->name);
	if ((file = fopen(path, "we")) != NULL) {
		fprintf(file, "%d\n", pid);
		fclose(file);
	}
}

void
child_signal(const struct child *c, int signal)
{
	if (c->pid != 0)
		kill(c->is_running ? c->pid : -c->pid, signal);
}

bool
child_has_processes(const struct child *c)
{
	return c->is_running || (c->pid != 0 && kill(-c->pid, 0) == 0);
}

void
child_remove_pid_file(const struct child *c)
{
	char path[64];

	snprintf(path, sizeof(path), "%s.pid", c->name);
	unlink(path);
}

int
child_list(pid_t parent, pid_t pids[CHILD_LIST_MAX])
{
	char path[64];
	FILE *file;
	int n = 0;

	snprintf(
	    path, sizeof(path), "/proc/%d/task/%d/children", parent, parent);
	if ((file = fopen(path, "re")) == NULL)
		return -1;
	while (n < CHILD_LIST_MAX && fscanf(file, "%9d", &pids[n]) == 1)
		n++;
	fclose(file);
	return n;
}
