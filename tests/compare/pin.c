/*
 * pin - preloaded into the nodes that builds.py compares, so that the time of
 * day, generated ids and salts are the same in each run.
 *
 * They follow from the number of the current step, which builds.py writes to
 * the file RILL_STEP_FILE.  Libraries and other programs get the real ones.
 * A folder that has a file named "full" seems to be on a full disk.
 *
 * The agent sweeps consumer groups (store/process/group_sweep.h) only on
 * request: scenes.py creates the file RILL_SWEEP_FILE, which is removed after
 * the sweep.
 */
#define _GNU_SOURCE

#include <crypt.h>
#include <dlfcn.h>
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#define START_S 1767225600 /* 2026-01-01 */
#define STEP_NS 765432100
#define POLL_NS 1000000

#define REAL(function) ((__typeof__(function) *)dlsym(RTLD_NEXT, #function))

static const volatile uint32_t *step; /* NULL in other programs than Rill's */
static uint32_t process; /* tells apart the programs of a cluster */
static int (*real_clock_gettime)(clockid_t, struct timespec *);

/* The state of the agent's thread that sweeps. */
static _Thread_local bool is_sweeper, is_sweeping;
static _Thread_local pthread_cond_t *rest; /* it waits here between sweeps */

__attribute__((constructor)) static void
map_step(void)
{
	const char *name = program_invocation_short_name;
	char folder[4096] = "";
	int fd;

	if (strncmp(name, "rill", 4) != 0 ||
	    (fd = open(getenv("RILL_STEP_FILE"), O_RDONLY)) < 0)
		return;
	step = mmap(NULL, sizeof(*step), PROT_READ, MAP_SHARED, fd, 0);
	close(fd);
	if (step == MAP_FAILED || getcwd(folder, sizeof(folder)) == NULL)
		abort();
	for (process = strlen(name), name = folder; *name != '\0'; name++)
		process = process * 31 + (unsigned char)*name;
}

/* Whether the program itself calls, and not one of its libraries. */
static bool
is_pinned(const void *caller)
{
	Dl_info info;

	return step != NULL && dladdr(caller, &info) != 0 &&
	       strcmp(info.dli_fname, program_invocation_name) == 0;
}

int
clock_gettime(clockid_t clock, struct timespec *t)
{
	int64_t ns;

	if ((clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE) &&
	    is_pinned(__builtin_return_address(0))) {
		ns = (int64_t)*step * STEP_NS;
		t->tv_sec = START_S + ns / 1000000000;
		t->tv_nsec = ns % 1000000000;
		return 0;
	}
	if (real_clock_gettime == NULL)
		real_clock_gettime = REAL(clock_gettime);
	return real_clock_gettime(clock, t);
}

ssize_t
getrandom(void *p, size_t n, unsigned int flags)
{
	if (!is_pinned(__builtin_return_address(0)))
		return REAL(getrandom)(p, n, flags);
	memset(p, 7, n);
	return (ssize_t)n;
}

/* Counts from 0 in each step, so that one id more does not shift all others. */
void
uuid_generate_random(unsigned char id[16])
{
	static _Atomic uint64_t last; /* its step, then its number in that */
	uint64_t seen = last, first, next;

	if (step == NULL) {
		REAL(uuid_generate_random)(id);
		return;
	}
	do {
		first = (uint64_t)*step << 32;
		next = (seen > first ? seen : first) + 1;
	} while (!atomic_compare_exchange_weak(&last, &seen, next));
	memcpy(id, &process, 4);
	memcpy(id + 4, "\x00\x00\x40\x00", 4);
	/* The first half must differ too: it becomes a consumer's token. */
	id[4] = (unsigned char)(next >> 32);
	id[5] = (unsigned char)next;
	next = htobe64(next);
	memcpy(id + 8, &next, 8);
}

char *
crypt_gensalt_rn(const char *prefix, unsigned long cost, const char *random,
    int n, char *out, int size)
{
	if (random == NULL) {
		random = "the same sixteen";
		n = 16;
	}
	return REAL(crypt_gensalt_rn)(prefix, cost, random, n, out, size);
}

int
statvfs(const char *folder, struct statvfs *disk)
{
	char mark[4096];
	int result = REAL(statvfs)(folder, disk);

	snprintf(mark, sizeof(mark), "%s/full", folder);
	if (result == 0 && access(mark, F_OK) == 0)
		disk->f_bavail = 0;
	return result;
}

static bool
is_sweep_requested(void)
{
	return access(getenv("RILL_SWEEP_FILE"), F_OK) == 0;
}

/*
 * A sweep begins by opening consumers.lock, and is skipped if that fails.  The
 * first one is always skipped, so that the thread's next wait identifies rest.
 */
int
open(const char *path, int flags, ...)
{
	mode_t mode = 0;
	va_list ap;

	if (strcmp(program_invocation_short_name, "rill-agent") == 0 &&
	    strcmp(basename(path), "consumers.lock") == 0) {
		is_sweeper = true;
		is_sweeping = rest != NULL && is_sweep_requested();
		if (!is_sweeping) {
			errno = EAGAIN;
			return -1;
		}
	}
	va_start(ap, flags);
	if ((flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE)
		mode = va_arg(ap, mode_t);
	va_end(ap);
	return openat(AT_FDCWD, path, flags, mode);
}

/* Between sweeps: report the last one, and look for a request again soon. */
int
pthread_cond_clockwait(pthread_cond_t *cond, pthread_mutex_t *mutex,
    clockid_t clock, const struct timespec *until)
{
	static _Thread_local __typeof__(pthread_cond_clockwait) *real;
	struct timespec soon;

	if (real == NULL)
		real = REAL(pthread_cond_clockwait);
	if (is_sweeper && rest == NULL)
		rest = cond;
	if (cond != rest)
		return real(cond, mutex, clock, until);
	if (is_sweeping)
		unlink(getenv("RILL_SWEEP_FILE"));
	is_sweeping = false;
	clock_gettime(clock, &soon);
	soon.tv_sec += (soon.tv_nsec + POLL_NS) / 1000000000;
	soon.tv_nsec = (soon.tv_nsec + POLL_NS) % 1000000000;
	return real(cond, mutex, clock, &soon);
}
