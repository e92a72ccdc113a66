#include "config.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/array_size.h"
#include "lib/spawn.h"

pid_t
spawn_fork(int death_signal)
{
	const pid_t parent = getpid();
	pid_t pid;

	fflush(stdout);
	if ((pid = fork()) == 0 && death_signal != 0 &&
	    !spawn_tie(parent, death_signal))
		_exit(SPAWN_FAILED);
	return pid;
}

bool
spawn_tie(pid_t parent, int death_signal)
{
	prctl(PR_SET_PDEATHSIG, death_signal);
	/* The parent may have died before the kernel was told to watch it. */
	return getppid() == parent;
}

/* dup2(2) leaves FD_CLOEXEC set if the descriptor has its number already. */
static void
redirect(int from, int to)
{
	if (from == 0)
		return;
	if (from == SPAWN_NULL)
		from = open("/dev/null", O_RDWR | O_CLOEXEC);
	if (dup2(from, to) < 0 || fcntl(to, F_SETFD, 0) != 0)
		close(to);
}

void
spawn_exec(const struct spawn *s)
{
	sigset_t none;

	redirect(s->input, STDIN_FILENO);
	redirect(s->output, STDOUT_FILENO);
	redirect(s->errors, STDERR_FILENO);
	if (s->closes_others)
		closefrom(STDERR_FILENO + 1);
	signal(SIGPIPE, SIG_DFL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	execvpe(s->path, (char *const *)(uintptr_t)s->arguments,
	    s->environment != NULL ? (char *const *)(uintptr_t)s->environment
				   : environ);
}

pid_t
spawn_program(const struct spawn *s, int death_signal)
{
	const pid_t pid = spawn_fork(death_signal);

	if (pid != 0)
		return pid;
	spawn_exec(s);
	_exit(SPAWN_FAILED);
}

bool
spawn_limit(pid_t pid, const char *resource, uint64_t limit)
{
	static const struct {
		const char *name;
		unsigned int number;
	} known[] = {{"core", RLIMIT_CORE}, {"data", RLIMIT_DATA},
	    {"fsize", RLIMIT_FSIZE}, {"nofile", RLIMIT_NOFILE},
	    {"nproc", RLIMIT_NPROC}};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(known); i++)
		if (strcmp(known[i].name, resource) == 0)
			return prlimit(pid, known[i].number,
				   &(struct rlimit){limit, limit}, NULL) == 0;
	errno = EINVAL;
	return false;
}

int
spawn_wait(pid_t pid)
{
	int status;

	assert(pid > 0);
	return TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) == pid ? status
								   : -1;
}
