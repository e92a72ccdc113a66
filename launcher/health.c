#include "config.h"

#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include "launcher/console.h"
#include "launcher/health.h"

static struct sockaddr_un
abstract_address(int which)
{
	struct sockaddr_un a = {.sun_family = AF_UNIX};
	struct stat ns;

	if (which != 0 || stat("/proc/self/ns/pid", &ns) != 0)
		ns.st_ino = 0;
	snprintf(a.sun_path + 1, sizeof(a.sun_path) - 1, "rill-health-%lu",
	    (unsigned long)ns.st_ino);
	return a;
}

/* The answer is a string, cut off at size.  False: there was none. */
static bool
converse(
    const struct sockaddr_un *a, const char *request, char *answer, size_t size)
{
	const struct timeval timeout = {.tv_sec = 2};
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	ssize_t n = 0;

	if (fd < 0)
		return false;
	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
	if (connect(fd, (const struct sockaddr *)a, sizeof(*a)) == 0 &&
	    (request == NULL ||
		send(fd, request, strlen(request), MSG_NOSIGNAL) > 0))
		n = recv(fd, answer, size - 1, 0);
	close(fd);
	answer[n > 0 ? n : 0] = '\0';
	return n > 0;
}

bool
health_probe(const char *web_socket, const char *path)
{
	struct sockaddr_un a = {.sun_family = AF_UNIX};
	char request[128], answer[4096];

	snprintf(a.sun_path, sizeof(a.sun_path), "%s", web_socket);
	snprintf(request, sizeof(request),
	    "PROXY TCP4 127.0.0.1 127.0.0.1 1 1\r\n"
	    "GET %s HTTP/1.0\r\n\r\n",
	    path);
	return converse(&a, request, answer, sizeof(answer)) &&
	       strncmp(answer, "HTTP/1.0 2", 10) == 0;
}

void
health_listen(int listeners[HEALTH_LISTENERS])
{
	struct sockaddr_un a;
	int i, fd;

	for (i = 0; i < HEALTH_LISTENERS; i++) {
		a = abstract_address(i);
		fd = socket(
		    AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
		if (fd >= 0 &&
		    (bind(fd, (struct sockaddr *)&a, sizeof(a)) != 0 ||
			listen(fd, 16) != 0)) {
			close(fd);
			fd = -1;
		}
		listeners[i] = fd;
	}
}

void
health_answer(int listener, const char *web_socket)
{
	int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

	if (fd < 0)
		return;
	send(fd, web_socket, strlen(web_socket), MSG_NOSIGNAL);
	close(fd);
}

bool
health_check(void)
{
	struct sockaddr_un a;
	char web_socket[sizeof(a.sun_path)];
	int i;

	for (i = 0; i < HEALTH_LISTENERS; i++) {
		a = abstract_address(i);
		if (!converse(&a, NULL, web_socket, sizeof(web_socket)))
			continue;
		if (health_probe(web_socket, "/health/live"))
			return true;
		console_warn("the node is not live");
		return false;
	}
	console_warn("no node is serving here");
	return false;
}
