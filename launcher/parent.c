#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "launcher/banner.h"
#include "launcher/console.h"
#include "launcher/network.h"
#include "launcher/parent.h"
#include "launcher/plan.h"

/* A child that held it open would hide a failed start from the reader. */
static void
take_ready_fd(int fd)
{
	const int flags = fcntl(fd, F_GETFL);

	if (flags < 0 || (flags & O_ACCMODE) == O_RDONLY ||
	    fcntl(fd, F_SETFD, FD_CLOEXEC) != 0)
		console_die("--ready-fd %d is not open for writing; let rill "
			    "inherit the write end of a pipe",
		    fd);
}

/* PR_SET_PDEATHSIG would fire when only the thread that started rill ends. */
void
parent_init(struct parent *p, pid_t pid, int ready_fd)
{
	*p = (struct parent){.pid = pid,
	    .pidfd = -1,
	    .is_direct = pid == getppid(),
	    .ready_fd = ready_fd};
	if (ready_fd >= 0)
		take_ready_fd(ready_fd);
	if (pid != 0)
		p->pidfd = (int)syscall(SYS_pidfd_open, pid, 0);
	if (parent_has_ended(p))
		console_die("--parent %d: no such process is running", pid);
}

/* Kernels before 5.3, and some sandboxes, have no pidfd. */
bool
parent_has_ended(const struct parent *p)
{
	if (p->pid == 0)
		return false;
	if (p->pidfd >= 0)
		return poll(&(struct pollfd){p->pidfd, POLLIN, 0}, 1, 0) > 0;
	return p->is_direct ? getppid() != p->pid
			    : kill(p->pid, 0) != 0 && errno == ESRCH;
}

static const char *
tcp_endpoint(const struct plan_tcp *tcp)
{
	if (tcp->address == NULL)
		return NULL;
	return network_join(
	    network_is_wildcard(tcp->address) ? "127.0.0.1" : tcp->address,
	    tcp->port);
}

void
parent_tell_ready(struct parent *p, const struct plan *plan)
{
	json_t *facts = json_pack("{ss ss ss? ss si}", "url",
	    plan_url(plan, plan->local, plan->port), "connectionString",
	    banner_connection_string(plan), "tcp", tcp_endpoint(&plan->tcp),
	    "data", plan->data, "pid", (int)getpid());
	char *line = json_dumps(facts, 0);

	if (line == NULL || dprintf(p->ready_fd, "%s\n", line) < 0)
		console_warn("cannot write to --ready-fd %d: %m", p->ready_fd);
	close(p->ready_fd);
	p->ready_fd = -1;
	free(line);
	json_decref(facts);
}
