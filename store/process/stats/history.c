#include "config.h"

#include <assert.h>
#include <errno.h>
#include <stdbool.h>
#include <unistd.h>

#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "store/process/stats/history.h"

#define SLOTS (HISTORY_MAX_S / HISTORY_STEP_S)

static off_t
offset_of(int64_t at_s)
{
	return (off_t)(at_s / HISTORY_STEP_S % SLOTS) *
	       (off_t)sizeof(struct history_sample);
}

/* Not mapped: a MiB that is hardly ever read would take as much memory. */
int
history_open(const char *dir)
{
	return files_open(dir, DATA_HISTORY);
}

enum err
history_add(int fd, const struct history_sample *s)
{
	ssize_t n = pwrite(fd, s, sizeof(*s), offset_of(s->at_s));

	if (n >= 0 && n < (ssize_t)sizeof(*s))
		errno = ENOSPC;
	return n == (ssize_t)sizeof(*s) ? ERR_OK : ERR_IO;
}

/* The first that there is in a step. */
static bool
read_step(int fd, int64_t at_s, int64_t step_s, struct history_sample *s)
{
	int64_t end_s = at_s + step_s;

	/* What stands there may be of another day, or none. */
	for (; at_s < end_s; at_s += HISTORY_STEP_S)
		if (pread(fd, s, sizeof(*s), offset_of(at_s)) ==
			(ssize_t)sizeof(*s) &&
		    s->at_s / HISTORY_STEP_S == at_s / HISTORY_STEP_S)
			return true;
	return false;
}

size_t
history_read(int fd, const struct history_span *span,
    struct history_sample *out, size_t max)
{
	int64_t at;
	size_t n = 0;

	assert(span->step_s > 0 && span->step_s % HISTORY_STEP_S == 0);
	/* The same times are chosen whenever somebody asks. */
	for (at = span->from_s - span->from_s % span->step_s;
	     at <= span->to_s && n < max; at += span->step_s)
		n += read_step(fd, at, span->step_s, &out[n]);
	return n;
}
