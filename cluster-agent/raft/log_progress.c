#include "config.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>
#include <zlib.h>

#include "cluster-agent/raft/log_progress.h"
#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/lease_guard.h"

#define AT_FLUSHED 4
#define AT_COMMIT  12
#define FILE_SIZE  20

static uint32_t
sum_progress(const unsigned char *raw)
{
	return (uint32_t)crc32(0, raw + AT_FLUSHED, FILE_SIZE - AT_FLUSHED);
}

struct log_progress
log_progress_read(const char *folder)
{
	char *path = xasprintf("%s/" DATA_RAFT_PROGRESS, folder);
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct log_progress progress = {0};
	unsigned char raw[FILE_SIZE];

	free(path);
	if (fd < 0)
		return progress;
	if (pread(fd, raw, sizeof(raw), 0) == FILE_SIZE &&
	    be_get32(raw) == sum_progress(raw)) {
		progress.flushed = be_get64(raw + AT_FLUSHED);
		progress.commit = be_get64(raw + AT_COMMIT);
	}
	close(fd);
	return progress;
}

int
log_progress_write(
    const char *folder, struct log_progress progress, bool flushes)
{
	const int fd = files_open(folder, DATA_RAFT_PROGRESS);
	unsigned char raw[FILE_SIZE];
	int error = 0;
	ssize_t n;

	if (fd < 0)
		return errno;
	be_put64(raw + AT_FLUSHED, progress.flushed);
	be_put64(raw + AT_COMMIT, progress.commit);
	be_put32(raw, sum_progress(raw));
	lease_check();
	if ((n = pwrite(fd, raw, sizeof(raw), 0)) != FILE_SIZE)
		error = n < 0 ? errno : ENOSPC;
	else if (flushes)
		error = fdatasync(fd) != 0 ? errno : files_flush_names(folder);
	close(fd);
	return error;
}

int
log_progress_remove(const char *folder)
{
	const int error = files_remove(folder, DATA_RAFT_PROGRESS);

	return error != 0 ? error : files_flush_names(folder);
}
