#include "config.h"

#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "launcher/console.h"
#include "launcher/health.h"
#include "lib/net/unix_socket.h"
#include "store/process/role.h"

#define NAME_SIZE 40
#define TIMEOUT_S 2

static const char *
abstract_name(char name[NAME_SIZE], int which)
{
	struct stat ns;

	if (which != 0 || stat("/proc/self/ns/pid", &ns) != 0)
		ns.st_ino = 0;
	snprintf(name, NAME_SIZE, "rill-health-%lu", (unsigned long)ns.st_ino);
	return name;
}

/* Closes fd.  The reply is a string, cut off at size.  False: none came. */
static bool
round_trip(int fd, const char *request, char *reply, size_t size)
{
	ssize_t n = 0;

	if (fd < 0)
		return false;
	if (unix_socket_send(fd, slice_str(request)))
		n = recv(fd, reply, size - 1, 0);
	close(fd);
	reply[n > 0 ? n : 0] = '\0';
	return n > 0;
}

bool
health_probe(const char *web_socket, const char *path)
{
	const int fd = unix_socket_connect(NULL, web_socket, TIMEOUT_S);
	char request[128], reply[4096];

	snprintf(request, sizeof(request),
	    "PROXY TCP4 127.0.0.1 127.0.0.1 1 1\r\n"
	    "GET %s HTTP/1.0\r\n\r\n",
	    path);
	return round_trip(fd, request, reply, sizeof(reply)) &&
	       strncmp(reply, "HTTP/1.0 2", 10) == 0;
}

bool
health_takes_appends(const char *web_socket, const char *store)
{
	struct role_view view;
	struct role *role;

	if (!health_probe(web_socket, "/health/live") ||
	    role_open(&role, store) != ERR_OK)
		return false;
	role_look(role, &view);
	role_close(&role);
	return view.kind != ROLE_NONE;
}

/* The socket for its metrics comes last: see gateway/listener.c. */
bool
health_has_gateway(const char *worker_socket)
{
	char name[UNIX_SOCKET_MAX_PATH];
	int fd;

	if (!unix_socket_companion(name, worker_socket) ||
	    (fd = unix_socket_connect(
		 unix_socket_abstract, name, UNIX_SOCKET_NONBLOCKING)) < 0)
		return false;
	close(fd);
	return true;
}

void
health_listen(int listeners[HEALTH_LISTENERS])
{
	char name[NAME_SIZE];
	int i;

	for (i = 0; i < HEALTH_LISTENERS; i++)
		listeners[i] = unix_socket_listen(unix_socket_abstract,
		    abstract_name(name, i), SOCK_NONBLOCK);
}

void
health_reply(int listener, const char *web_socket)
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
	char name[NAME_SIZE], web_socket[UNIX_SOCKET_MAX_PATH + 1];
	int i, fd;

	for (i = 0; i < HEALTH_LISTENERS; i++) {
		fd = unix_socket_connect(
		    unix_socket_abstract, abstract_name(name, i), TIMEOUT_S);
		if (!round_trip(fd, "", web_socket, sizeof(web_socket)))
			continue;
		if (health_probe(web_socket, "/health/live"))
			return true;
		fputs("rill: the node is not live\n", stderr);
		return false;
	}
	fputs("rill: no node is serving here\n", stderr);
	return false;
}
