/*
 * child - a program that rill runs.
 *
 * Each leads a session of its own, so that Ctrl-C reaches only rill, and gets
 * SIGTERM if rill dies.  Its pid is in NAME.pid in the current folder.
 */
#ifndef LAUNCHER_CHILD_H
#define LAUNCHER_CHILD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/logging/line.h"

#define CHILD_STOP_MS       30000 /* after which it is killed */
#define CHILD_MAX_ARGUMENTS 128
#define CHILD_MAX_SOCKETS   2
#define CHILD_LOG_FD        63

struct child {
	const char *name;
	const char *arguments[CHILD_MAX_ARGUMENTS];
	size_t narguments;
	int output, errors; /* its descriptors 1 and 2; 0: the same as rill's */
	int log;            /* its CHILD_LOG_FD; 0: none */
	const int *sockets; /* it inherits them as from systemd; borrowed */
	int nsockets;
	pid_t pid; /* and its process group; 0: never started */
	bool is_running;
	int status; /* from waitpid(2), once it has exited */
	int64_t started_ms;
};

/* Append borrowed arguments, up to a NULL.  The very first is the program. */
void child_add(struct child *, ...) __attribute__((sentinel));

/* If that fails, it says so, and the child counts as having exited with 127. */
void child_start(struct child *);

/* To the child; once it has exited, to whatever is left of its group. */
void child_signal(const struct child *, int signal);

/* SIGKILL to all of its group. */
void child_kill(const struct child *);

/*
 * The same, and count it as never started.  Returns the group,
 * which may still have processes; 0: there was none.
 */
pid_t child_discard(struct child *);

/* Whether any process of its group exists. */
bool child_has_processes(const struct child *);

void child_remove_pid_file(const struct child *);

/* The pids of a process's children, and their number.  -1: /proc cannot say. */
#define CHILD_LIST_MAX 256
int child_list(pid_t parent, pid_t pids[CHILD_LIST_MAX]);

/* Brings the lines of lighttpd or Node.js into the node's log. */
struct child_log {
	int input,
	    output; /* the ends of a pipe, to write to and to read from */
	size_t n;
	char unread[LOG_LINE_SIZE];
};

/* Dies if there is no pipe. */
void child_log_open(struct child_log *);

/* Log the complete lines that have come, without waiting for more. */
void child_log_drain(struct child_log *, const struct child *from);

#endif
