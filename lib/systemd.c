#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/logging/log.h"
#include "lib/systemd.h"

#define MESSAGE_SIZE 512

/* Returns 0 or an errno.  passed: a descriptor to send along, or -1. */
static int
send_datagram(struct msghdr m, int passed)
{
	const struct cmsghdr rights = {.cmsg_len = CMSG_LEN(sizeof(passed)),
	    .cmsg_level = SOL_SOCKET,
	    .cmsg_type = SCM_RIGHTS};
	_Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(passed))] = {0};
	const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	int error;

	if (fd < 0)
		return errno;
	if (passed >= 0) {
		memcpy(control, &rights, sizeof(rights));
		memcpy(control + CMSG_LEN(0), &passed, sizeof(passed));
		m.msg_control = control;
		m.msg_controllen = sizeof(control);
	}
	do
		error = sendmsg(fd, &m, MSG_NOSIGNAL) < 0 ? errno : 0;
	while (error == EINTR);
	close(fd);
	return error;
}

/* As above, to the manager if there is one. */
static int
send_message(char *message, int passed)
{
	const char *name = getenv("NOTIFY_SOCKET");
	struct sockaddr_un to = {.sun_family = AF_UNIX};
	struct iovec data = {message, strlen(message)};
	struct msghdr m = {.msg_name = &to, .msg_iov = &data, .msg_iovlen = 1};
	size_t n;

	if (name == NULL || (n = strlen(name)) == 0)
		return 0;
	if (name[0] != '/' && name[0] != '@')
		return EAFNOSUPPORT;
	if (n >= sizeof(to.sun_path))
		return ENAMETOOLONG;
	memcpy(to.sun_path, name, n);
	if (name[0] == '@') /* an abstract name, whose length must be exact */
		to.sun_path[0] = '\0';
	m.msg_namelen = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + n);
	return send_datagram(m, passed);
}

void
systemd_notify(const char *format, ...)
{
	char message[MESSAGE_SIZE];
	va_list arguments;
	int error;

	va_start(arguments, format);
	vsnprintf(message, sizeof(message), format, arguments);
	va_end(arguments);
	if ((error = send_message(message, -1)) != 0)
		log_warn("systemd", "cannot send %.*s to $NOTIFY_SOCKET: %s",
		    (int)strcspn(message, "\n"), message, strerror(error));
}

int
systemd_store_fd(int fd, const char *name)
{
	char *message = xasprintf("FDSTORE=1\nFDNAME=%s", name);
	const int error = send_message(message, fd);

	free(message);
	return error;
}

/* Remove a variable, and return its value: 0 unless it is a positive int. */
static int
take_number(const char *variable)
{
	const char *text = getenv(variable);
	char *end;
	long n;

	if (text == NULL)
		return 0;
	n = strtol(text, &end, 10);
	if (*end != '\0' || n < 0 || n > INT_MAX)
		n = 0;
	unsetenv(variable);
	return (int)n;
}

int
systemd_take_fds(void)
{
	const int receiver = take_number("LISTEN_PID");
	const int announced = take_number("LISTEN_FDS");
	int n = 0;

	unsetenv("LISTEN_FDNAMES");
	if (receiver != getpid())
		return 0;
	while (n < announced &&
	       fcntl(SYSTEMD_FIRST_FD + n, F_SETFD, FD_CLOEXEC) == 0)
		n++;
	return n;
}
