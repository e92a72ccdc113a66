#include "config.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "lib/clock.h"
#include "lib/logging/rolling_file.h"

#define SUFFIX    ".json"
#define FILE_MODE 0644 /* a shipper runs as another user */

struct listing {
	char stem[64];      /* the prefix and the current period */
	unsigned long last; /* the highest number of that period */
	unsigned int count;
	char oldest[NAME_MAX + 1]; /* of the other periods, or by number */
};

static void
set_stem(struct listing *l, const struct rolling_file *f, int64_t ticks)
{
	static const int digits[] = {0, 4, 6, 8, 10, 12};
	const time_t seconds = (time_t)(ticks / CLOCK_TICKS_PER_S);
	char period[16] = "";
	struct tm tm;

	if (gmtime_r(&seconds, &tm) != NULL)
		strftime(period, sizeof(period), "%Y%m%d%H%M", &tm);
	snprintf(l->stem, sizeof(l->stem), "%s%.*s", f->prefix,
	    digits[f->interval], period);
}

static bool
is_log_file(const char *name, const char *prefix)
{
	if (!slice_starts(slice_str(name), prefix))
		return false;
	name += strlen(prefix);
	return strcmp(name + strspn(name, "0123456789_"), SUFFIX) == 0;
}

static bool
is_current(const struct listing *l, const char *name)
{
	return slice_starts(slice_str(name), l->stem) &&
	       strchr("._", name[strlen(l->stem)]) != NULL;
}

/* The current period is the newest, even if the clock was set back. */
static bool
is_oldest(const struct listing *l, const char *name)
{
	if (is_current(l, name) != is_current(l, l->oldest))
		return !is_current(l, name);
	return strverscmp(name, l->oldest) < 0;
}

static void
list_files(struct listing *l, DIR *folder, const char *prefix)
{
	const struct dirent *entry;
	unsigned long number;

	l->last = l->count = 0;
	rewinddir(folder);
	while ((entry = readdir(folder)) != NULL) {
		if (!is_log_file(entry->d_name, prefix))
			continue;
		if (l->count++ == 0 || is_oldest(l, entry->d_name))
			snprintf(
			    l->oldest, sizeof(l->oldest), "%s", entry->d_name);
		if (is_current(l, entry->d_name) &&
		    (number = strtoul(entry->d_name + strlen(l->stem) + 1, NULL,
			 10)) > l->last)
			l->last = number;
	}
}

static int
open_numbered(DIR *folder, const char *stem, unsigned long number)
{
	char name[NAME_MAX + 1];

	if (number == 0)
		snprintf(name, sizeof(name), "%s" SUFFIX, stem);
	else
		snprintf(name, sizeof(name), "%s_%03lu" SUFFIX, stem, number);
	return openat(dirfd(folder), name,
	    O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW | O_CLOEXEC, FILE_MODE);
}

/* -1: errno says why. */
static int
open_current(const struct rolling_file *f, DIR *folder, struct listing *l)
{
	int fd;

	list_files(l, folder, f->prefix);
	fd = open_numbered(folder, l->stem, l->last);
	if (fd >= 0 && (size_t)lseek(fd, 0, SEEK_END) >= f->max_bytes) {
		close(fd);
		fd = open_numbered(folder, l->stem, l->last + 1);
	}
	if (fd < 0 || lseek(fd, 0, SEEK_END) > 0)
		return fd;
	fchmod(fd, FILE_MODE);
	do
		list_files(l, folder, f->prefix);
	while (l->count > f->max_files &&
	       unlinkat(dirfd(folder), l->oldest, 0) == 0);
	return fd;
}

int
rolling_file_append(
    const struct rolling_file *f, int64_t time, struct slice line)
{
	DIR *folder = opendir(f->folder);
	struct listing l = {.count = 0};
	int fd, error;

	if (folder == NULL)
		return errno;
	set_stem(&l, f, time);
	fd = open_current(f, folder, &l);
	error = fd < 0 || write(fd, line.p, line.n) < 0 ? errno : 0;
	if (fd >= 0)
		close(fd);
	closedir(folder);
	return error;
}
