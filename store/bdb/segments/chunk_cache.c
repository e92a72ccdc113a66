#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/net/unix_socket.h"
#include "store/bdb/segments/chunk_cache.h"

#define POLL_MS   1
#define REPEAT_MS 100 /* a busy or restarted fetcher loses requests */

static _Thread_local struct chunk_name missed;

char *
chunk_cache_path(
    const char *dir, const struct chunk_name *c, const char *suffix)
{
	return xasprintf("%s/" DATA_CACHE_FOLDER "/%s-%" PRIu64 "%s", dir,
	    c->blob, c->index, suffix);
}

int
chunk_cache_open(const char *dir, const struct chunk_name *c)
{
	char *path = chunk_cache_path(dir, c, "");
	const int fd = open(path, O_RDONLY | O_CLOEXEC);

	free(path);
	if (fd < 0)
		missed = *c;
	return fd;
}

static bool
has_file(const char *dir, const struct chunk_name *c, const char *suffix)
{
	char *path = chunk_cache_path(dir, c, suffix);
	const bool has = access(path, F_OK) == 0;

	free(path);
	return has;
}

/* False: no fetcher runs. */
static bool
send_request(const char *dir, const struct chunk_name *c)
{
	char *folder = xasprintf("%s/" DATA_CACHE_FOLDER, dir);
	const int fd = unix_socket_connect(
	    folder, CHUNK_CACHE_SOCKET, UNIX_SOCKET_NONBLOCKING);

	free(folder);
	if (fd < 0)
		return fd == -EAGAIN;
	unix_socket_send(fd, slice((const char *)c, sizeof(*c)));
	close(fd);
	return true;
}

void
chunk_cache_request(const char *dir, const struct chunk_name *c)
{
	if (c == NULL || !has_file(dir, c, ""))
		send_request(dir, c != NULL ? c : &missed);
}

enum err
chunk_cache_await(const char *dir, int64_t deadline_ms)
{
	char *failed = chunk_cache_path(dir, &missed, CHUNK_CACHE_FAILED);
	int64_t now, repeat_ms = 0;

	unlink(failed);
	free(failed);
	while ((now = clock_mono_ms()) < deadline_ms) {
		if (has_file(dir, &missed, ""))
			return ERR_OK;
		if (has_file(dir, &missed, CHUNK_CACHE_FAILED) ||
		    (now >= repeat_ms && !send_request(dir, &missed)))
			break;
		if (now >= repeat_ms)
			repeat_ms = now + REPEAT_MS;
		clock_sleep_ms(POLL_MS);
	}
	return ERR_OFFLOADED;
}
