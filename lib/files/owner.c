#include "config.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <linux/capability.h>
#include <stdlib.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/data_folder.h"
#include "lib/files/owner.h"

static struct stat adopted; /* st_uid 0: nobody */

bool
file_owner_may_change(void)
{
	struct __user_cap_header_struct self = {
	    .version = _LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {{0}};

	if (geteuid() != 0)
		return false;
	if (syscall(SYS_capget, &self, sets) != 0)
		return true;
	return (sets[0].effective & CAP_TO_MASK(CAP_DAC_OVERRIDE)) != 0 &&
	       (sets[0].effective &
		   (CAP_TO_MASK(CAP_CHOWN) | CAP_TO_MASK(CAP_SETUID))) != 0;
}

void
file_owner_adopt(const char *folder)
{
	char *table = xasprintf("%s/" DATA_STREAMS, folder);
	struct stat st;

	if (file_owner_may_change() &&
	    (stat(table, &st) == 0 || stat(folder, &st) == 0))
		adopted = st;
	free(table);
}

/* For this thread only.  A change clears the signal that a parent asked for. */
static void
set_file_ids(uid_t uid, gid_t gid)
{
	int death_signal = 0;

	prctl(PR_GET_PDEATHSIG, &death_signal);
	setfsgid(gid);
	setfsuid(uid);
	prctl(PR_SET_PDEATHSIG, death_signal);
}

/* Root finds the folder, since the way there may be closed to the owner. */
static int
open_as(const struct stat *owner, const char *path, int flags, mode_t mode)
{
	const char *slash = strrchr(path, '/');
	char *copy = xstrdup(path);
	const int folder = open(dirname(copy), O_PATH | O_CLOEXEC);
	int fd, error;

	free(copy);
	if (folder < 0)
		return -1;
	set_file_ids(owner->st_uid, owner->st_gid);
	fd = openat(
	    folder, slash != NULL ? slash + 1 : path, flags | O_CLOEXEC, mode);
	error = errno;
	set_file_ids(geteuid(), getegid());
	close(folder);
	errno = error;
	return fd;
}

/* In a copy, the folder or some of its files may already be root's. */
int
file_owner_open(const char *path, int flags, mode_t mode)
{
	int fd;

	if (adopted.st_uid != 0 && (flags & O_CREAT) != 0) {
		fd = open_as(&adopted, path, flags, mode);
		if (fd >= 0 || errno != EACCES)
			return fd;
	}
	return open(path, flags | O_CLOEXEC, mode);
}

int
file_owner_open_existing(const char *path, int flags)
{
	char *copy = xstrdup(path);
	struct stat folder;
	const int r = stat(dirname(copy), &folder);

	assert((flags & O_CREAT) == 0);
	free(copy);
	return r == 0 ? open_as(&folder, path, flags, 0) : -1;
}
