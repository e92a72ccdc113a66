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
#include "lib/log.h"
#include "lib/loop.h"
#include "store/process/watchdog.h"

/*
 * At most so much of the time between two looks of a watcher counts, however
 * late the second one is.
 */
#define LOOK_MS BEAT_MS

/* How far from each other the beats of a process begin. */
#define APART 61

struct beat {
	int fd;
	off_t from, at; /* at: within the range */
	struct loop loop;
};

static int
set_lock(const struct beat *b, short type, off_t at)
{
	struct flock l = files_range(type, b->from + at, 1);

	return fcntl(b->fd, F_OFD_SETLK, &l);
}

static void *
beat_on(void *arg)
{
	struct beat *b = arg;
	off_t next;

	while (loop_rest(&b->loop, BEAT_MS)) {
		next = (b->at + 1) % BEAT_BYTES;
		/* The next byte is locked before the last one is free. */
		if (set_lock(b, F_WRLCK, next) != 0 ||
		    set_lock(b, F_UNLCK, b->at) != 0)
			log_warn("beat", "%s", strerror(errno));
		b->at = next;
	}
	return NULL;
}

/*
 * Another place each time: processes that come one after the other, and are
 * gone before they have moved on, would else look like one that stands still.
 */
static off_t
choose_beginning(void)
{
	static atomic_uint begun;

	return (off_t)(((unsigned int)getpid() +
			   APART * atomic_fetch_add(&begun, 1)) %
		       BEAT_BYTES);
}

enum err
beat_start(struct beat **out, int fd, off_t from)
{
	struct beat *b = xcalloc(1, sizeof(*b));
	int r;

	b->fd = fd;
	b->from = from;
	b->at = choose_beginning();
	if (set_lock(b, F_WRLCK, b->at) != 0) {
		free(b);
		return ERR_IO;
	}
	if ((r = loop_begin(&b->loop, beat_on, b)) == 0) {
		*out = b;
		return ERR_OK;
	}
	set_lock(b, F_UNLCK, b->at);
	free(b);
	errno = r;
	return ERR_IO;
}

void
beat_stop(struct beat **bp)
{
	struct beat *b = *bp;

	if (b == NULL)
		return;
	loop_stop(&b->loop);
	set_lock(b, F_UNLCK, b->at);
	free(b);
	*bp = NULL;
}

uint64_t
beat_look(int fd, off_t from)
{
	struct flock l = files_range(F_RDLCK, from, BEAT_BYTES);

	if (fcntl(fd, F_OFD_GETLK, &l) != 0 || l.l_type == F_UNLCK)
		return 0;
	return (uint64_t)(l.l_start - from) + 1;
}

int64_t
beat_still_ms(struct beat_watch *w, uint64_t mark, int64_t now_ms)
{
	int64_t passed = now_ms - w->looked_ms;

	w->looked_ms = now_ms;
	if (mark != w->mark) {
		w->mark = mark;
		w->still_ms = 0;
	} else {
		w->still_ms += MIN(passed, LOOK_MS);
	}
	return w->still_ms;
}
