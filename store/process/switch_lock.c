#include "config.h"

#include <errno.h>

#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "store/process/switch_lock.h"

enum byte { WISH, WORK };

int
switch_lock_open(const char *data)
{
	return files_open(data, DATA_SWITCH_LOCK);
}

static enum err
lock_byte(int fd, enum byte at)
{
	struct flock range = files_range(F_WRLCK, at, 1);

	if (fcntl(fd, F_OFD_SETLK, &range) == 0)
		return ERR_OK;
	return errno == EAGAIN || errno == EACCES ? ERR_BUSY : ERR_IO;
}

enum err
switch_lock_want(int fd)
{
	return lock_byte(fd, WISH);
}

enum err
switch_lock_try(int fd)
{
	return lock_byte(fd, WORK);
}

bool
switch_lock_is_wanted(int fd)
{
	struct flock range = files_range(F_WRLCK, WISH, 1);

	return fcntl(fd, F_OFD_GETLK, &range) == 0 && range.l_type != F_UNLCK;
}
