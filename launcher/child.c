#include "config.h"

#include <assert.h>
#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "launcher/child.h"
#include "launcher/console.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/json/object.h"
#include "lib/slice.h"
#include "lib/spawn.h"
#include "lib/systemd.h"

/* At a time: a flood of lines must not keep rill from its signals. */
#define MAX_READS 64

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

/* What has their numbers now, such as the run lock, moves up. */
static void
pass_sockets(const struct child *c)
{
	const int end = SYSTEMD_FIRST_FD + c->nsockets;
	int i, spare[CHILD_MAX_SOCKETS];
	char number[16];

	assert(c->nsockets <= CHILD_MAX_SOCKETS);
	for (i = 0; i < c->nsockets; i++)
		spare[i] = fcntl(c->sockets[i], F_DUPFD_CLOEXEC, end);
	for (i = 0; i < c->nsockets; i++) {
		if (fcntl(SYSTEMD_FIRST_FD + i, F_GETFD) == 0)
			fcntl(SYSTEMD_FIRST_FD + i, F_DUPFD, end);
		dup2(spare[i], SYSTEMD_FIRST_FD + i);
	}
	snprintf(number, sizeof(number), "%d", c->nsockets);
	setenv("LISTEN_FDS", number, 1);
	snprintf(number, sizeof(number), "%d", getpid());
	setenv("LISTEN_PID", number, 1);
}

static void
execute(const struct child *c)
{
	setsid();
	if (c->log != 0 && dup2(c->log, CHILD_LOG_FD) >= 0)
		fcntl(CHILD_LOG_FD, F_SETFD, 0);
	if (c->nsockets > 0)
		pass_sockets(c);
	unsetenv("NOTIFY_SOCKET"); /* rill speaks for the whole node */
	setenv(CONF_LAUNCHED, "1", 1);
	spawn_exec(&(struct spawn){.path = c->arguments[0],
	    .arguments = c->arguments,
	    .input = SPAWN_NULL,
	    .output = c->output,
	    .errors = c->errors});
	console_error("cannot run %s: %m", c->arguments[0]);
	_exit(SPAWN_FAILED);
}

void
child_start(struct child *c)
{
	const pid_t pid = spawn_fork(SIGTERM);
	char path[64];
	FILE *file;

	if (pid == 0)
		execute(c);
	c->started_ms = clock_mono_ms();
	c->is_running = pid > 0;
	c->status = W_EXITCODE(SPAWN_FAILED, 0);
	if (pid < 0) {
		console_error("cannot start %s: %m", c->name);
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

/* One that has only just been forked has no group of its own yet. */
void
child_kill(const struct child *c)
{
	if (c->is_running)
		kill(c->pid, SIGKILL);
	if (c->pid != 0)
		kill(-c->pid, SIGKILL);
}

pid_t
child_discard(struct child *c)
{
	const pid_t group = c->pid;

	child_kill(c);
	c->pid = 0;
	c->is_running = false;
	c->started_ms = 0;
	return group;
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

void
child_log_open(struct child_log *r)
{
	int ends[2];

	if (pipe2(ends, O_CLOEXEC) != 0 ||
	    fcntl(ends[0], F_SETFL, O_NONBLOCK) != 0)
		console_die("cannot create a pipe: %m");
	*r = (struct child_log){.input = ends[1], .output = ends[0]};
}

/* "2027-01-31 08:00:00: (server.c.1704) TEXT", which has no level. */
static void
parse_lighttpd(struct log_line *r)
{
	int n = 0;

	if (sscanf(r->message, "%*[0-9-] %*[0-9:.] (%*[^)]) %n", &n) != 0 ||
	    n == 0)
		return;
	r->message += n;
	r->topic = "http";
	if (slice_starts(slice_str(r->message), "server st") ||
	    slice_starts(slice_str(r->message), "[note]"))
		r->level = LOG_LEVEL_INFO;
}

/* See projector/log.mjs. */
static void
parse_json(struct log_line *r, const json_t *line)
{
	enum log_level level;

	r->message = object_text(line, "@mt");
	r->topic = object_has_text(line, "SourceContext", r->program)
		       ? r->program
		       : "projections";
	for (level = 0; log_json_level_names[level] != NULL; level++)
		if (object_has_text(line, "@l", log_json_level_names[level]))
			r->level = level;
}

static void
relay_line(const char *text, const struct child *from)
{
	json_t *line = json_loads(text, 0, NULL);
	struct log_line r = {.time = clock_now_ticks(),
	    .program = from->name,
	    .pid = from->pid,
	    .level = LOG_LEVEL_WARN,
	    .topic = "stderr",
	    .message = text};

	if (json_is_string(json_object_get(line, "@mt")))
		parse_json(&r, line);
	else
		parse_lighttpd(&r);
	if (*text != '\0')
		console_relay(&r);
	json_decref(line);
}

void
child_log_drain(struct child_log *r, const struct child *from)
{
	const size_t max = sizeof(r->unread) - 1;
	int reads = 0;
	ssize_t got;
	char *end;

	while (reads++ < MAX_READS &&
	       (got = read(r->output, r->unread + r->n, max - r->n)) > 0) {
		r->n += (size_t)got;
		if (r->n == max && memchr(r->unread, '\n', max) == NULL)
			r->unread[r->n++] = '\n';
		while ((end = memchr(r->unread, '\n', r->n)) != NULL) {
			*end++ = '\0';
			relay_line(r->unread, from);
			r->n -= (size_t)(end - r->unread);
			memmove(r->unread, end, r->n);
		}
	}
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
