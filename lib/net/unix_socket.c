#include "config.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/files/lease_guard.h"
#include "lib/net/unix_socket.h"

const char unix_socket_abstract[] = "(abstract)";

/* A socket that is about to be connected or bound.  -1: not open. */
struct new_socket {
	int fd;
	int folder; /* the address leads through it */
	struct sockaddr_un address;
};

/* False: errno says why.  finish_socket() follows either way. */
static bool
begin_socket(
    struct new_socket *s, const char *folder, const char *name, int flags)
{
	const size_t size = sizeof(s->address.sun_path);
	char *path;
	int n;

	*s = (struct new_socket){-1, -1, {.sun_family = AF_UNIX}};
	path = s->address.sun_path;
	if (folder == NULL)
		n = snprintf(path, size, "%s", name);
	else if (folder == unix_socket_abstract)
		n = 1 + snprintf(path + 1, size - 1, "%s", name);
	else if ((s->folder = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC)) >=
		 0)
		n = snprintf(
		    path, size, "/proc/self/fd/%d/%s", s->folder, name);
	else
		return false;
	if (n > UNIX_SOCKET_MAX_PATH)
		errno = ENAMETOOLONG;
	else
		s->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | flags, 0);
	return s->fd >= 0;
}

static int
finish_socket(const struct new_socket *s, bool has_succeeded)
{
	const int result = has_succeeded ? s->fd : -errno;

	if (s->folder >= 0)
		close(s->folder);
	if (!has_succeeded && s->fd >= 0)
		close(s->fd);
	return result;
}

static bool
set_timeout(int fd, int seconds)
{
	const struct timeval t = {.tv_sec = seconds};

	return setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &t, sizeof(t)) == 0 &&
	       setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &t, sizeof(t)) == 0;
}

int
unix_socket_connect(const char *folder, const char *name, int timeout_s)
{
	struct new_socket s;
	const bool is_connected =
	    begin_socket(&s, folder, name, timeout_s < 0 ? SOCK_NONBLOCK : 0) &&
	    (timeout_s <= 0 || set_timeout(s.fd, timeout_s)) &&
	    connect(s.fd, (struct sockaddr *)&s.address, sizeof(s.address)) ==
		0;

	return finish_socket(&s, is_connected);
}

/*
 * The name is abstract, and shows its owner in ss(8).  It ends at random, so
 * that nobody can take it beforehand.
 */
static bool
bind_label(int fd, const char *label)
{
	struct sockaddr_un own = {.sun_family = AF_UNIX};
	uint64_t random;

	if (getrandom(&random, sizeof(random), 0) != sizeof(random))
		return false;
	snprintf(own.sun_path + 1, sizeof(own.sun_path) - 1,
	    "%s/%d.%d.%" PRIx64, label, getpid(), fd, random);
	return bind(fd, (struct sockaddr *)&own, sizeof(own)) == 0;
}

int
unix_socket_connect_as(const char *label, const char *path)
{
	struct new_socket s;
	const bool is_connected = begin_socket(&s, NULL, path, SOCK_NONBLOCK) &&
				  bind_label(s.fd, label) &&
				  connect(s.fd, (struct sockaddr *)&s.address,
				      sizeof(s.address)) == 0;

	return finish_socket(&s, is_connected);
}

bool
unix_socket_peer_is(int fd, const char *label)
{
	const size_t n = strlen(label);
	struct sockaddr_un peer = {0};
	socklen_t size = sizeof(peer);

	assert(n + 2 < sizeof(peer.sun_path));
	return getpeername(fd, (struct sockaddr *)&peer, &size) == 0 &&
	       peer.sun_family == AF_UNIX && peer.sun_path[0] == '\0' &&
	       memcmp(peer.sun_path + 1, label, n) == 0 &&
	       peer.sun_path[n + 1] == '/';
}

/* The mode is set before the socket has a name that others could open. */
static bool
claim_name(const struct new_socket *s, const char *name)
{
	lease_check();
	return fchmod(s->fd, 0600) == 0 &&
	       (unlinkat(s->folder, name, 0) == 0 || errno == ENOENT);
}

int
unix_socket_listen(const char *folder, const char *name, int flags)
{
	struct new_socket s;
	const bool listens =
	    begin_socket(&s, folder, name, flags) &&
	    (s.folder < 0 || claim_name(&s, name)) &&
	    bind(s.fd, (struct sockaddr *)&s.address, sizeof(s.address)) == 0 &&
	    listen(s.fd, SOMAXCONN) == 0;

	return finish_socket(&s, listens);
}

bool
unix_socket_send(int fd, struct slice bytes)
{
	ssize_t sent;

	while (bytes.n > 0) {
		if ((sent = send(fd, bytes.p, bytes.n, MSG_NOSIGNAL)) > 0)
			bytes = slice_from(bytes, (size_t)sent);
		else if (sent == 0 || errno != EINTR)
			return false;
	}
	return true;
}

/* One byte, with room for one descriptor. */
struct fd_message {
	struct msghdr header;
	struct iovec data;
	_Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
};

static void
init_message(struct fd_message *m, char *byte)
{
	*m = (struct fd_message){.data = {byte, 1}};
	m->header = (struct msghdr){.msg_iov = &m->data,
	    .msg_iovlen = 1,
	    .msg_control = m->control,
	    .msg_controllen = sizeof(m->control)};
}

bool
unix_socket_send_fd(int fd, char byte, int passed)
{
	const struct cmsghdr rights = {.cmsg_len = CMSG_LEN(sizeof(passed)),
	    .cmsg_level = SOL_SOCKET,
	    .cmsg_type = SCM_RIGHTS};
	struct fd_message m;

	init_message(&m, &byte);
	memcpy(m.control, &rights, sizeof(rights));
	memcpy(m.control + CMSG_LEN(0), &passed, sizeof(passed));
	return sendmsg(fd, &m.header, MSG_NOSIGNAL) == 1;
}

int
unix_socket_receive_fd(int fd)
{
	const struct cmsghdr *rights;
	struct fd_message m;
	int passed = -1;
	char byte = 0;

	init_message(&m, &byte);
	if (recvmsg(fd, &m.header, MSG_CMSG_CLOEXEC) == 1 &&
	    (rights = CMSG_FIRSTHDR(&m.header)) != NULL &&
	    rights->cmsg_type == SCM_RIGHTS)
		memcpy(&passed, CMSG_DATA(rights), sizeof(passed));
	return passed;
}

bool
unix_socket_companion(char name[UNIX_SOCKET_MAX_PATH], const char *path)
{
	const char *file = basename(path);
	char folder[UNIX_SOCKET_MAX_PATH + 2];
	struct stat st;

	snprintf(folder, sizeof(folder), "%.*s.", (int)(file - path), path);
	if (stat(folder, &st) != 0)
		return false;
	snprintf(name, UNIX_SOCKET_MAX_PATH, "rill-companion-%jx-%jx-%jx",
	    (uintmax_t)st.st_dev, (uintmax_t)st.st_ino,
	    (uintmax_t)slice_hash(slice_str(file)));
	return true;
}
