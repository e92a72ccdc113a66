#include "config.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "store/process/stats/backup_status.h"

bool
backup_status_read(const char *dir, struct backup_status *s)
{
	char *path = xasprintf("%s/" DATA_BACKUP_STATUS, dir);
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	const bool is_read = fd >= 0 && read(fd, s, sizeof(*s)) == sizeof(*s);

	if (!is_read)
		*s = (struct backup_status){0};
	if (fd >= 0)
		close(fd);
	free(path);
	return is_read;
}

/* In place, so that it fits on a full disk. */
int
backup_status_write(const char *dir, const struct backup_status *s)
{
	const int fd = files_open(dir, DATA_BACKUP_STATUS);
	const int error = fd >= 0 && write(fd, s, sizeof(*s)) >= 0 ? 0 : errno;

	if (fd >= 0)
		close(fd);
	return error;
}

double
backup_status_age(int64_t time)
{
	const double ticks = (double)clock_now_ticks() - (double)time;

	return ticks > 0 ? ticks / CLOCK_TICKS_PER_S : 0;
}
