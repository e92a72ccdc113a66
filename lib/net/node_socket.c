#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/net/node_socket.h"

#define IMAGE_FOLDER "/run/rill"

bool
node_socket_fits_in(const char *folder)
{
	char *name = xasprintf("probe.socket.%d", (int)getpid());
	const int listener = unix_socket_listen(folder, name, 0);
	const int fd = listener < 0 ? listener
				    : unix_socket_connect(folder, name,
					  UNIX_SOCKET_NONBLOCKING);

	if (fd >= 0)
		close(fd);
	if (listener >= 0)
		close(listener);
	files_remove(folder, name);
	free(name);
	return fd >= 0 || fd == -ENOSPC || fd == -EDQUOT || fd == -EROFS ||
	       access(folder, W_OK) != 0;
}

/* How the path of a user's runtime folder for this data folder ends. */
static char *
name_runtime_folder(const char *data, uid_t user)
{
	struct stat st = {0};

	stat(data, &st);
	return xasprintf("/rill-sockets-%ju-%jx-%jx", (uintmax_t)user,
	    (uintmax_t)st.st_dev, (uintmax_t)st.st_ino);
}

/* Anybody may have taken the name in /tmp, but not as the user that it names.
 */
static bool
is_runtime_folder(const char *path, const char *data)
{
	struct stat st;
	char *name;
	bool is;

	if (*path != '/' || lstat(path, &st) != 0 || !S_ISDIR(st.st_mode) ||
	    (st.st_mode & (S_IRWXG | S_IRWXO)) != 0)
		return false;
	name = name_runtime_folder(data, st.st_uid);
	is = strcmp(strrchr(path, '/'), name) == 0;
	free(name);
	return is;
}

char *
node_socket_runtime_folder(const char *data)
{
	char *record = xasprintf("%s/" DATA_SOCKETS, data);
	const int fd = open(record, O_RDONLY | O_CLOEXEC);
	char path[NODE_SOCKET_MAX_FOLDER + 2] = "";
	ssize_t n;

	free(record);
	if (fd < 0)
		return NULL;
	n = read(fd, path, sizeof(path) - 1);
	close(fd);
	path[strcspn(path, "\n")] = '\0';
	return n > 0 && is_runtime_folder(path, data) ? xstrdup(path) : NULL;
}

bool
node_socket_is_out_of_reach(const char *data)
{
	char *runtime = node_socket_runtime_folder(data);
	const bool is = runtime == NULL && files_have(data, DATA_SOCKETS);

	free(runtime);
	return is;
}

/* Returns 0 or an errno. */
static int
make_runtime_folder(const char *parent, const char *data)
{
	char *name = name_runtime_folder(data, geteuid());
	char *path = xasprintf("%s%s", parent, name);
	char *line = xasprintf("%s\n", path);
	int error;

	if (strlen(path) > NODE_SOCKET_MAX_FOLDER)
		error = ENAMETOOLONG;
	else if (mkdir(path, 0700) != 0 && errno != EEXIST)
		error = errno;
	else if (!is_runtime_folder(path, data) || access(path, W_OK) != 0)
		error = EACCES;
	else if (!node_socket_fits_in(path))
		error = EOPNOTSUPP;
	else
		error = files_write(data, DATA_SOCKETS, line);
	if (error != 0)
		rmdir(path);
	free(line);
	free(path);
	free(name);
	return error;
}

int
node_socket_place(const char *data)
{
	const char *const parents[] = {getenv("RUNTIME_DIRECTORY"),
	    IMAGE_FOLDER, getenv("TMPDIR"), "/tmp", "/dev/shm"};
	char *runtime;
	int error;
	size_t i;

	if (node_socket_fits_in(data)) {
		if (files_have(data, DATA_SOCKETS))
			files_remove(data, DATA_SOCKETS);
		return 0;
	}
	runtime = node_socket_runtime_folder(data);
	error = runtime != NULL && access(runtime, W_OK) == 0 ? 0 : ENOENT;
	free(runtime);
	for (i = 0; error != 0 && i < ARRAY_SIZE(parents); i++)
		if (parents[i] != NULL && *parents[i] == '/')
			error = make_runtime_folder(parents[i], data);
	return error;
}

/* The folder to look in, which the caller frees.  A runtime folder is flat. */
static char *
locate(const char *data, const char **name)
{
	char *runtime = node_socket_runtime_folder(data);

	if (runtime == NULL)
		return xstrdup(data);
	*name = basename(*name);
	return runtime;
}

int
node_socket_listen(const char *data, const char *name, int flags)
{
	char *folder = locate(data, &name);
	char *path = xasprintf("%s/%s", folder, name);
	const int fd = unix_socket_listen(folder, name, flags);

	/* systemd-tmpfiles removes what is old from /tmp, unless it is sticky.
	 */
	if (fd >= 0 && strcmp(folder, data) != 0)
		chmod(path, S_ISVTX | 0600);
	free(path);
	free(folder);
	return fd;
}

int
node_socket_connect(const char *data, const char *name, int timeout_s)
{
	char *folder = locate(data, &name);
	const int fd = unix_socket_connect(folder, name, timeout_s);

	free(folder);
	return fd;
}

void
node_socket_remove(const char *data, const char *name)
{
	char *folder = locate(data, &name);

	files_remove(folder, name);
	free(folder);
}
