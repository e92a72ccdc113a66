#include "config.h"

#include <fcntl.h>

#include "lib/be.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/guid.h"
#include "store/process/consumer_locks.h"

int
consumer_locks_open(const char *dir)
{
	return files_open(dir, DATA_CONSUMERS_LOCK);
}

int64_t
consumer_locks_acquire(int fd)
{
	struct flock lock;
	struct guid id;

	guid_random(&id);
	lock = files_range(F_WRLCK, (off_t)(be_get64(id.b) >> 2 | 1), 1);
	return fcntl(fd, F_OFD_SETLK, &lock) == 0 ? lock.l_start : 0;
}

void
consumer_locks_release(int fd, int64_t token)
{
	struct flock lock = files_range(F_UNLCK, token, 1);

	fcntl(fd, F_OFD_SETLK, &lock);
}

bool
consumer_locks_is_free(int fd, int64_t token)
{
	struct flock lock = files_range(F_WRLCK, token, 1);

	return fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type == F_UNLCK;
}
