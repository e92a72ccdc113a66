#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "fcgi/service/projections/projector.h"
#include "lib/buf.h"

#define PATIENCE_S  15
#define START_MS    10000 /* for one that has run here, or is announced */
#define UNKNOWN_MS  2000  /* for one of which there is no sign */
#define LOOK_MS     50
#define MOST_ANSWER 1048576 /* bytes */

/* A connected socket, or minus the errno. */
static int
open_connection(const char *folder)
{
	const struct timeval patience = {.tv_sec = PATIENCE_S};
	struct sockaddr_un a = {.sun_family = AF_UNIX};
	int dir = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
	int fd, error = 0;

	if (dir < 0)
		return -errno;
	/* However long the folder's path is, this one fits. */
	snprintf(a.sun_path, sizeof(a.sun_path),
	    "/proc/self/fd/%d/" PROJECTOR_SOCKET, dir);
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (fd < 0 ||
	    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience,
		sizeof(patience)) != 0 ||
	    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience,
		sizeof(patience)) != 0 ||
	    connect(fd, (struct sockaddr *)&a, sizeof(a)) != 0)
		error = errno;
	close(dir);
	if (error == 0)
		return fd;
	if (fd >= 0)
		close(fd);
	return -error;
}

bool
projector_is_there(const char *folder)
{
	int fd = open_connection(folder);

	if (fd >= 0)
		close(fd);
	return fd >= 0;
}

static bool
send_all(int fd, const char *text, size_t n)
{
	ssize_t sent;

	while (n > 0) {
		sent = send(fd, text, n, MSG_NOSIGNAL);
		if (sent <= 0)
			return false;
		text += sent;
		n -= (size_t)sent;
	}
	return true;
}

void
projector_tell(const char *folder, json_t *notice)
{
	char *text = json_dumps(notice, JSON_COMPACT);
	int fd = text != NULL ? open_connection(folder) : -1;

	if (fd >= 0) {
		if (send_all(fd, text, strlen(text)))
			send_all(fd, "\n", 1);
		close(fd);
	}
	free(text);
	json_decref(notice);
}

static bool
receive_all(int fd, struct buf *answer)
{
	char part[4096];
	ssize_t n;

	while ((n = recv(fd, part, sizeof(part), 0)) > 0)
		buf_add(answer, part, (size_t)n);
	return n == 0;
}

static enum err
exchange(int fd, json_t *question, json_t **answer)
{
	char *text = json_dumps(question, JSON_COMPACT);
	struct buf came = {.limit = MOST_ANSWER};
	enum err e = ERR_UNAVAILABLE;

	*answer = NULL;
	if (text != NULL && send_all(fd, text, strlen(text)) &&
	    send_all(fd, "\n", 1) && receive_all(fd, &came) &&
	    !buf_failed(&came))
		*answer = json_loadb(came.p, came.n, 0, NULL);
	if (json_is_object(*answer)) {
		e = ERR_OK;
	} else {
		json_decref(*answer);
		*answer = NULL;
	}
	buf_fini(&came);
	free(text);
	return e;
}

/* As open_connection(), also where the node has been started just now. */
static int
await_connection(const char *folder)
{
	int fd = open_connection(folder);
	int waited;

	for (waited = 0; (fd == -ENOENT && waited < UNKNOWN_MS) ||
			 (fd == -ECONNREFUSED && waited < START_MS);
	     waited += LOOK_MS) {
		poll(NULL, 0, LOOK_MS);
		fd = open_connection(folder);
	}
	return fd;
}

enum err
projector_ask(const char *folder, json_t *question, json_t **answer)
{
	int fd;
	enum err e;

	if (question == NULL)
		return ERR_INVALID;
	fd = await_connection(folder);
	if (fd >= 0) {
		e = exchange(fd, question, answer);
		close(fd);
	} else {
		e = fd == -ENOENT ? ERR_NO_STREAM : ERR_UNAVAILABLE;
	}
	json_decref(question);
	return e;
}
