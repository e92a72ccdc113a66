#include "config.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/time_left.h"
#include "store/process/job_progress.h"

/* A slot: the millionths that are done 4, the seconds left plus one 4. */
#define SLOT_BYTES 8
#define WHOLE      1000000

#define WRITE_EVERY_MS 200

struct job_progress {
	int fd; /* -1: the job is not shown */
	enum job_kind kind;
	int64_t next_write_ms;
	struct time_left estimate;
};

static const char *const names[JOB_KINDS] = {
    [JOB_MOVE] = "move",
    [JOB_COPY] = "copy",
    [JOB_SCAVENGE] = "scavenge",
    [JOB_PURGE] = "purge",
    [JOB_VERIFY] = "verify",
    [JOB_BACKUP] = "backup",
    [JOB_INDEX] = "index",
    [JOB_CONVERT] = "convert",
};

/*
 * The lock on a slot's first byte keeps other writers out.  Readers test the
 * second byte, which is locked only once the last job's figures are replaced.
 */
static void
write_slot(const struct job_progress *p, double ratio, int64_t seconds_left)
{
	const off_t at = (off_t)p->kind * SLOT_BYTES;
	struct flock owned = files_range(F_WRLCK, at, 1);
	struct flock shown = files_range(F_WRLCK, at + 1, 1);
	unsigned char slot[SLOT_BYTES];

	be_put32(slot, (uint32_t)(ratio * WHOLE));
	be_put32(slot + 4, (uint32_t)(seconds_left + 1));
	if (p->fd >= 0 && fcntl(p->fd, F_OFD_SETLK, &owned) == 0 &&
	    pwrite(p->fd, slot, SLOT_BYTES, at) == SLOT_BYTES)
		fcntl(p->fd, F_OFD_SETLK, &shown);
}

struct job_progress *
job_progress_begin(const char *dir, enum job_kind kind)
{
	struct job_progress *p = xcalloc(1, sizeof(*p));

	p->fd = files_open(dir, DATA_JOBS);
	p->kind = kind;
	write_slot(p, 0, TIME_LEFT_UNKNOWN);
	return p;
}

void
job_progress_update(struct job_progress *p, uint64_t done, uint64_t total)
{
	const int64_t now = clock_mono_ms();
	double ratio;

	if (p == NULL || total == 0 || now < p->next_write_ms)
		return;
	p->next_write_ms = now + WRITE_EVERY_MS;
	ratio = (double)MIN(done, total) / (double)total;
	write_slot(p, ratio, time_left_update(&p->estimate, ratio, now));
}

void
job_progress_end(struct job_progress **p)
{
	if (*p != NULL && (*p)->fd >= 0)
		close((*p)->fd);
	free(*p);
	*p = NULL;
}

struct job_status
job_progress_read(const char *dir, enum job_kind kind)
{
	const off_t at = (off_t)kind * SLOT_BYTES;
	struct flock shown = files_range(F_RDLCK, at + 1, 1);
	struct job_status s = {.seconds_left = TIME_LEFT_UNKNOWN};
	char *path = xasprintf("%s/" DATA_JOBS, dir);
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	unsigned char slot[SLOT_BYTES];

	free(path);
	if (fd < 0)
		return s;
	if (fcntl(fd, F_OFD_GETLK, &shown) == 0 && shown.l_type != F_UNLCK &&
	    pread(fd, slot, SLOT_BYTES, at) == SLOT_BYTES) {
		s.is_running = true;
		s.ratio = (double)MIN(be_get32(slot), WHOLE) / WHOLE;
		s.seconds_left = (int64_t)be_get32(slot + 4) - 1;
	}
	close(fd);
	return s;
}

const char *
job_progress_name(enum job_kind kind)
{
	return names[kind];
}
