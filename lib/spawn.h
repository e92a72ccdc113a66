/*
 * spawn - how Rill starts a child process.
 *
 * When and how often a child is started again is its supervisor's policy; see
 * backoff.h.
 */
#ifndef LIB_SPAWN_H
#define LIB_SPAWN_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#define SPAWN_FAILED 127  /* as an exit status: it could not be run */
#define SPAWN_NULL   (-1) /* as a descriptor: /dev/null */

/*
 * As fork(2), after flushing stdout.  The child gets death_signal when the
 * calling thread ends, unless it is 0.  Until it runs a program, the child of a
 * process with threads may call only what is async-signal-safe.
 */
pid_t spawn_fork(int death_signal);

/* In a child: ask for that signal.  False: the parent has ended already. */
bool spawn_tie(pid_t parent, int death_signal);

struct spawn {
	const char *path;               /* without a slash, $PATH is searched */
	const char *const *arguments;   /* with its name first, and NULL last */
	const char *const *environment; /* NULL: this process's */
	int input, output, errors;      /* descriptors; 0: inherited */
	bool closes_others;             /* even without FD_CLOEXEC */
};

/*
 * In a child: run the program, with no signal blocked and SIGPIPE at its
 * default.  It returns only if that fails, with errno set.
 */
void spawn_exec(const struct spawn *);

/* Both of the above.  -1: there is no child, and errno says why. */
pid_t spawn_program(const struct spawn *, int death_signal);

/*
 * Set both limits of a process for "core", "data", "fsize", "nofile" or
 * "nproc"; see prlimit(2).  False: errno says why, EINVAL for another name.
 */
bool spawn_limit(pid_t, const char *resource, uint64_t limit);

/* Wait for a child's end; returns its status as waitpid(2) gives it, or -1. */
int spawn_wait(pid_t);

#endif
