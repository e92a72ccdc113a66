/*
 * parent - the program that has started rill, such as a test runner: it is told
 * when the node is ready (--ready-fd), and its end stops the node (--parent).
 */
#ifndef LAUNCHER_PARENT_H
#define LAUNCHER_PARENT_H

#include <stdbool.h>
#include <sys/types.h>

struct plan;

struct parent {
	pid_t pid;      /* 0: none is watched */
	int pidfd;      /* readable once it has ended; or -1 */
	bool is_direct; /* rill is its child */
	int ready_fd;   /* -1: none was given, or it has been told */
};

/*
 * Call it before anything is opened.  Dies if the process has ended, or the
 * descriptor cannot be written.
 */
void parent_init(struct parent *, pid_t pid, int ready_fd);

bool parent_has_ended(const struct parent *);

/* Write the line of JSON, and close the descriptor. */
void parent_tell_ready(struct parent *, const struct plan *);

#endif
