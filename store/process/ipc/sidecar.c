#include "config.h"

#include <errno.h>
#include <jansson.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/buf.h"
#include "lib/net/node_socket.h"
#include "lib/net/unix_socket.h"
#include "store/process/ipc/sidecar.h"

#define TIMEOUT_S    15
#define PROBE_S      2
#define START_MS     10000 /* for one that has run here, or is announced */
#define UNKNOWN_MS   2000  /* for one of which there is no sign */
#define POLL_MS      50
#define MAX_RESPONSE 1048576 /* bytes */

bool
sidecar_is_running(const char *folder, const char *name)
{
	int fd = node_socket_connect(folder, name, UNIX_SOCKET_NONBLOCKING);

	if (fd >= 0)
		close(fd);
	return fd >= 0 || fd == -EAGAIN;
}

static bool
send_line(int fd, const char *text)
{
	return unix_socket_send(fd, slice_str(text)) &&
	       unix_socket_send(fd, slice_str("\n"));
}

bool
sidecar_responds(const char *folder, const char *name)
{
	const int fd = node_socket_connect(folder, name, PROBE_S);
	bool responds;
	char byte;

	if (fd < 0)
		return false;
	responds = send_line(fd, "{}") &&
		   TEMP_FAILURE_RETRY(recv(fd, &byte, 1, 0)) >= 0;
	close(fd);
	return responds;
}

bool
sidecar_accepts(const char *folder, const char *name)
{
	const int fd = node_socket_connect(folder, name, PROBE_S);
	bool accepts;
	char byte;

	if (fd < 0)
		return false;
	accepts = shutdown(fd, SHUT_WR) == 0 &&
		  TEMP_FAILURE_RETRY(recv(fd, &byte, 1, 0)) >= 0;
	close(fd);
	return accepts;
}

/* Drops the notice.  Returns the connection, or less than 0. */
static int
send_notice(const char *folder, const char *name, json_t *notice, int timeout_s)
{
	char *text = json_dumps(notice, JSON_COMPACT);
	const int fd =
	    text != NULL ? node_socket_connect(folder, name, timeout_s) : -1;

	if (fd >= 0)
		send_line(fd, text);
	free(text);
	json_decref(notice);
	return fd;
}

void
sidecar_notify(const char *folder, const char *name, json_t *notice)
{
	const int fd = send_notice(folder, name, notice, TIMEOUT_S);

	if (fd >= 0)
		close(fd);
}

bool
sidecar_await(const char *folder, const char *name, json_t *notice, int ms)
{
	struct pollfd p = {.events = POLLIN,
	    .fd = send_notice(folder, name, notice, UNIX_SOCKET_NONBLOCKING)};
	bool is_done;

	if (p.fd < 0)
		return p.fd != -EAGAIN;
	is_done = poll(&p, 1, ms) != 0;
	close(p.fd);
	return is_done;
}

static bool
receive_all(int fd, struct buf *response)
{
	char part[4096];
	ssize_t n;

	while ((n = recv(fd, part, sizeof(part), 0)) > 0)
		buf_add(response, part, (size_t)n);
	return n == 0;
}

static enum err
exchange(int fd, json_t *request, json_t **response)
{
	char *text = json_dumps(request, JSON_COMPACT);
	struct buf received = {.limit = MAX_RESPONSE};
	enum err e = ERR_UNAVAILABLE;

	*response = NULL;
	if (text != NULL && send_line(fd, text) && receive_all(fd, &received) &&
	    !buf_failed(&received))
		*response = json_loadb(received.p, received.n, 0, NULL);
	if (json_is_object(*response)) {
		e = ERR_OK;
	} else {
		json_decref(*response);
		*response = NULL;
	}
	buf_fini(&received);
	free(text);
	return e;
}

/* As node_socket_connect(), also where the node has been started just now. */
static int
await_connection(const char *folder, const char *name)
{
	int fd = node_socket_connect(folder, name, TIMEOUT_S);
	int waited;

	for (waited = 0; (fd == -ENOENT && waited < UNKNOWN_MS) ||
			 (fd == -ECONNREFUSED && waited < START_MS);
	     waited += POLL_MS) {
		poll(NULL, 0, POLL_MS);
		fd = node_socket_connect(folder, name, TIMEOUT_S);
	}
	return fd;
}

enum err
sidecar_ask(
    const char *folder, const char *name, json_t *request, json_t **response)
{
	int fd;
	enum err e;

	if (request == NULL)
		return ERR_INVALID;
	fd = await_connection(folder, name);
	if (fd >= 0) {
		e = exchange(fd, request, response);
		close(fd);
	} else {
		e = fd == -ENOENT ? ERR_NO_STREAM : ERR_UNAVAILABLE;
	}
	json_decref(request);
	return e;
}
