#include "config.h"

#include <errno.h>
#include <nettle/base16.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/files.h"
#include "lib/files/key_file.h"
#include "lib/files/owner.h"

/* ENODATA: it is incomplete. */
static int
read_key(const char *path, char key[KEY_FILE_LENGTH + 1])
{
	const int fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
	const ssize_t n = fd < 0 ? -1 : read(fd, key, KEY_FILE_LENGTH);
	const int error = n < 0 ? errno : ENODATA;

	if (fd >= 0)
		close(fd);
	key[KEY_FILE_LENGTH] = '\0';
	return n == KEY_FILE_LENGTH ? 0 : error;
}

/* As link(2).  NFS has only the first way, and FAT only the second. */
static int
publish_once(const char *draft, const char *path)
{
	if (link(draft, path) == 0)
		return 0;
	return errno == EPERM || errno == EOPNOTSUPP || errno == ENOSYS
		   ? renameat2(
			 AT_FDCWD, draft, AT_FDCWD, path, RENAME_NOREPLACE)
		   : -1;
}

static int
write_key(const char *path, bool replaces)
{
	char *draft = xasprintf("%s.%d", path, (int)gettid());
	const int fd = file_owner_open(
	    draft, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW, 0600);
	uint8_t bytes[KEY_FILE_LENGTH / 2];
	char key[KEY_FILE_LENGTH];
	int error = 0;

	if (fd < 0 || getentropy(bytes, sizeof(bytes)) != 0) {
		error = errno;
		goto out;
	}
	base16_encode_update(key, sizeof(bytes), bytes);
	errno = ENOSPC; /* for a short write */
	if (write(fd, key, sizeof(key)) != sizeof(key) || fsync(fd) != 0 ||
	    (replaces ? rename(draft, path) : publish_once(draft, path)) != 0)
		error = errno == EEXIST ? 0 : errno;
out:
	if (fd >= 0)
		close(fd);
	unlink(draft);
	free(draft);
	return error;
}

int
key_file_obtain(
    const char *folder, const char *name, char key[KEY_FILE_LENGTH + 1])
{
	char *path = xasprintf("%s/%s", folder, name);
	int error = read_key(path, key);

	if ((error == ENOENT || error == ENODATA) &&
	    (error = write_key(path, error == ENODATA)) == 0 &&
	    (error = files_flush_names(folder)) == 0)
		error = read_key(path, key);
	free(path);
	return error;
}
