#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "launcher/arena.h"
#include "launcher/child.h"
#include "launcher/console.h"
#include "launcher/run_lock.h"
#include "lib/clock.h"
#include "lib/files/file_system.h"

#define HANDOVER_MS 5000 /* for a node that is stopping */
#define MAX_HOLDERS 1024

struct holders {
	pid_t pids[MAX_HOLDERS];
	size_t n;
};

static bool
await_flock(int fd, int64_t ms)
{
	int64_t deadline = clock_mono_ms() + ms;

	while (flock(fd, LOCK_EX | LOCK_NB) != 0) {
		if (clock_mono_ms() >= deadline)
			return false;
		clock_sleep_ms(10);
	}
	return true;
}

/* Whether /proc/PID/fd/N holds the lock, rather than just the open file. */
static bool
holds_lock(const char *descriptor, const struct stat *lock)
{
	char info[1024] = "";
	struct stat st;
	ssize_t n;
	int fd;

	if (stat(descriptor, &st) != 0 || st.st_ino != lock->st_ino ||
	    st.st_dev != lock->st_dev)
		return false;
	if ((fd = open(arena_replace(descriptor, "/fd/", "/fdinfo/"),
		 O_RDONLY | O_CLOEXEC)) < 0)
		return false;
	n = read(fd, info, sizeof(info) - 1);
	close(fd);
	return n > 0 && strstr(info, "FLOCK") != NULL;
}

/* Those in another container are out of sight. */
static void
find_holders(struct holders *h, int fd)
{
	struct stat lock;
	glob_t found;
	char **path;

	h->n = 0;
	if (fstat(fd, &lock) != 0 ||
	    glob("/proc/[0-9]*/fd/*", GLOB_NOSORT, NULL, &found) != 0)
		return;
	for (path = found.gl_pathv; *path != NULL && h->n < MAX_HOLDERS; path++)
		if (holds_lock(*path, &lock))
			h->pids[h->n++] =
			    (pid_t)strtol(*path + strlen("/proc/"), NULL, 10);
	globfree(&found);
}

/* 0: the file is empty. */
static pid_t
read_lock_owner(int fd)
{
	char text[16] = "";

	return pread(fd, text, sizeof(text) - 1, 0) > 0
		   ? (pid_t)strtol(text, NULL, 10)
		   : 0;
}

/* A rill in a container has written its pid as it sees it there. */
static bool
shares_pid_namespace(pid_t pid)
{
	struct stat own, other;

	return stat("/proc/self/ns/pid", &own) != 0 ||
	       stat(arena_printf("/proc/%d/ns/pid", pid), &other) != 0 ||
	       own.st_ino == other.st_ino;
}

static bool
end_leftovers(int fd, int signal)
{
	pid_t owner = read_lock_owner(fd);
	struct holders h;
	size_t i;

	find_holders(&h, fd);
	for (i = 0; i < h.n; i++)
		if (owner == 0 || h.pids[i] == owner ||
		    !shares_pid_namespace(h.pids[i]))
			return false;
	for (i = 0; i < h.n; i++)
		kill(h.pids[i], signal);
	return await_flock(fd, h.n > 0 ? CHILD_STOP_MS : 0);
}

bool
run_lock_take(const char *folder)
{
	const char *path = arena_printf("%s/lock", folder);
	int fd = open(path, O_RDWR | O_CREAT, 0600);

	if (fd < 0)
		console_die("cannot open %s: %m", path);
	if (flock(fd, LOCK_EX | LOCK_NB) != 0 && errno != EWOULDBLOCK)
		console_die(FILE_SYSTEM_LACKS, folder, FILE_SYSTEM_LOCKS,
		    strerror(errno), FILE_SYSTEM_LOCKS_ADVICE);
	if (!await_flock(fd, HANDOVER_MS) && !end_leftovers(fd, SIGTERM) &&
	    !end_leftovers(fd, SIGKILL)) {
		close(fd);
		return false;
	}
	if (ftruncate(fd, 0) != 0 || dprintf(fd, "%d\n", getpid()) < 0)
		console_warn("cannot write %s: %m", path);
	return true;
}

bool
run_lock_is_abandoned(const char *folder)
{
	int fd = open(arena_printf("%s/lock", folder), O_RDONLY | O_CLOEXEC);
	bool is;

	if (fd < 0)
		return false;
	is = read_lock_owner(fd) != 0 && await_flock(fd, 0);
	close(fd);
	return is;
}
