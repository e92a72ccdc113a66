#include "config.h"

#include <db.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "lib/files/files.h"
#include "lib/files/lease.h"
#include "lib/files/lease_guard.h"
#include "lib/logging/log.h"
#include "store/bdb/log_fence.h"

/* A files_each_f.  The numbers in the names have one length. */
static bool
keep_last_log(void *last, const char *name)
{
	const size_t n = strlen(DATA_LOG_PREFIX);

	if (strncmp(name, DATA_LOG_PREFIX, n) == 0 &&
	    name[n + strspn(name + n, "0123456789")] == '\0' &&
	    strcmp(name, last) > 0)
		snprintf(last, NAME_MAX + 1, "%s", name);
	return true;
}

/* Only an open file is sure to show the size that another machine gave it. */
static int
replace_by_copy(const char *path, const char *draft)
{
	struct files_part part = {.from = path, .to = draft};
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct stat st;
	int error;

	if (fd < 0)
		return errno;
	if (fstat(fd, &st) == 0) {
		part.end = (uint64_t)st.st_size;
		error = files_copy(&part);
	} else {
		error = errno;
	}
	close(fd);
	return error != 0 ? error
			  : disposal_replace(draft, path, PERMIT_REWRITTEN);
}

/* The mark becomes the copy, so it goes exactly when the work is done. */
int
log_fence_raise(const char *dir)
{
	char last[NAME_MAX + 1] = "", *path, *mark;
	int error;

	if (!lease_is_guarded() || !files_have(dir, LEASE_SEIZED))
		return 0;
	error = files_each(dir, keep_last_log, last);
	path = xasprintf("%s/%s", dir, last);
	mark = xasprintf("%s/" LEASE_SEIZED, dir);
	if (error == 0 && *last != '\0')
		error = replace_by_copy(path, mark);
	if (error != 0)
		log_warn("store",
		    "cannot copy %s: %s; make sure that the machine that used "
		    "it last is off",
		    path, strerror(error));
	files_remove(dir, LEASE_SEIZED);
	free(mark);
	free(path);
	return files_flush_names(dir);
}

static int
check_and_unlink(const char *path)
{
	lease_check();
	return TEMP_FAILURE_RETRY(unlink(path)) == 0 ? 0 : errno;
}

static int
check_and_rename(const char *from, const char *to)
{
	lease_check();
	return TEMP_FAILURE_RETRY(rename(from, to)) == 0 ? 0 : errno;
}

static int
check_and_truncate(int fd, off_t size)
{
	lease_check();
	return TEMP_FAILURE_RETRY(ftruncate(fd, size)) == 0 ? 0 : errno;
}

/* It comes before a write(2), whose own hook would turn pwrite(2)'s off. */
static int
check_and_seek(int fd, off_t offset, int whence)
{
	lease_check();
	return lseek(fd, offset, whence) >= 0 ? 0 : errno;
}

int
log_fence_guard_library(void)
{
	int r;

	if (!lease_is_guarded())
		return 0;
	if ((r = db_env_set_func_unlink(check_and_unlink)) != 0 ||
	    (r = db_env_set_func_rename(check_and_rename)) != 0 ||
	    (r = db_env_set_func_ftruncate(check_and_truncate)) != 0)
		return r;
	return db_env_set_func_seek(check_and_seek);
}
