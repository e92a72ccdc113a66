#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "lib/thread_loop.h"
#include "store/process/watchdog.h"

/*
 * At most so much of the time between two looks of a watcher counts, however
 * late the second one is.
 */
#define CHECK_MS WATCHDOG_MS

/* The distance between the first offsets of a process's watchdogs. */
#define STRIDE 61

struct watchdog {
	int fd;
	off_t from, at; /* at: within the range */
	struct loop loop;
};

static int
set_lock(const struct watchdog *b, short type, off_t at)
{
	struct flock l = files_range(type, b->from + at, 1);

	return fcntl(b->fd, F_OFD_SETLK, &l);
}

static void *
move_lock(void *arg)
{
	struct watchdog *b = arg;
	off_t next;

	while (loop_sleep(&b->loop, WATCHDOG_MS)) {
		next = (b->at + 1) % WATCHDOG_BYTES;
		/* The next byte is locked before the last one is free. */
		if (set_lock(b, F_WRLCK, next) != 0 ||
		    set_lock(b, F_UNLCK, b->at) != 0)
			log_warn("beat", "%s", strerror(errno));
		b->at = next;
	}
	return NULL;
}

/*
 * Another offset each time: processes that come one after the other, and are
 * gone before they have moved on, would otherwise look like one that has
 * stalled.
 */
static off_t
choose_beginning(void)
{
	static atomic_uint begun;

	return (off_t)(((unsigned int)getpid() +
			   STRIDE * atomic_fetch_add(&begun, 1)) %
		       WATCHDOG_BYTES);
}

enum err
watchdog_start(struct watchdog **out, int fd, off_t from)
{
	struct watchdog *b = xcalloc(1, sizeof(*b));
	int r;

	b->fd = fd;
	b->from = from;
	b->at = choose_beginning();
	if (set_lock(b, F_WRLCK, b->at) != 0) {
		free(b);
		return ERR_IO;
	}
	if ((r = loop_begin(&b->loop, move_lock, b, "heartbeat")) == 0) {
		*out = b;
		return ERR_OK;
	}
	set_lock(b, F_UNLCK, b->at);
	free(b);
	errno = r;
	return ERR_IO;
}

void
watchdog_stop(struct watchdog **bp)
{
	struct watchdog *b = *bp;

	if (b == NULL)
		return;
	loop_stop(&b->loop);
	set_lock(b, F_UNLCK, b->at);
	free(b);
	*bp = NULL;
}

uint64_t
watchdog_read(int fd, off_t from)
{
	struct flock l = files_range(F_RDLCK, from, WATCHDOG_BYTES);

	if (fcntl(fd, F_OFD_GETLK, &l) != 0 || l.l_type == F_UNLCK)
		return 0;
	return (uint64_t)(l.l_start - from) + 1;
}

int64_t
watchdog_stall_ms(struct watchdog_probe *w, uint64_t progress, int64_t now_ms)
{
	int64_t passed = now_ms - w->checked_ms;

	w->checked_ms = now_ms;
	if (progress != w->progress) {
		w->progress = progress;
		w->stall_ms = 0;
	} else {
		w->stall_ms += MIN(passed, CHECK_MS);
	}
	return w->stall_ms;
}
