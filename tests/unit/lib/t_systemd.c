#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/files/files.h"
#include "lib/net/unix_socket.h"
#include "lib/systemd.h"

/* The manager's socket, at a name that begins with / or @. */
static int
open_manager(const char *prefix)
{
	const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0);
	struct sockaddr_un at = {.sun_family = AF_UNIX};
	const int n = snprintf(at.sun_path, sizeof(at.sun_path),
	    "%st_systemd.%d", prefix, getpid());

	setenv("NOTIFY_SOCKET", at.sun_path, 1);
	if (prefix[0] == '@')
		at.sun_path[0] = '\0';
	assert_int_equal(
	    bind(fd, (struct sockaddr *)&at,
		(socklen_t)(offsetof(struct sockaddr_un, sun_path) +
			    (size_t)n)),
	    0);
	return fd;
}

static void
assert_received(int manager, const char *expected)
{
	char message[100] = "";

	assert_true(recv(manager, message, sizeof(message) - 1, 0) > 0);
	assert_string_equal(message, expected);
}

static void
a_message_reaches_a_socket_with_a_path(void **state)
{
	const int manager = open_manager("/tmp/");

	(void)state;
	systemd_notify("READY=1\nSTATUS=%s", "well");
	unlink(getenv("NOTIFY_SOCKET"));
	assert_received(manager, "READY=1\nSTATUS=well");
	close(manager);
}

static void
a_descriptor_reaches_an_abstract_socket(void **state)
{
	const int manager = open_manager("@");
	const int fd = open("/dev/null", O_RDONLY);
	char path[40];
	int copy;

	(void)state;
	assert_int_equal(systemd_store_fd(fd, "port"), 0);
	assert_received(manager, "FDSTORE=1\nFDNAME=port");
	assert_int_equal(systemd_store_fd(fd, "port"), 0);
	copy = unix_socket_receive_fd(manager);
	snprintf(path, sizeof(path), "/proc/self/fd/%d", copy);
	assert_true(files_share_inode(path, "/dev/null"));
	close(copy);
	close(fd);
	close(manager);
}

static void
only_a_manager_that_is_named_can_be_missed(void **state)
{
	char too_long[200];

	(void)state;
	unsetenv("NOTIFY_SOCKET");
	assert_int_equal(systemd_store_fd(STDOUT_FILENO, "x"), 0);
	close(open_manager("@"));
	assert_int_equal(systemd_store_fd(STDOUT_FILENO, "x"), ECONNREFUSED);
	setenv("NOTIFY_SOCKET", "relative", 1);
	assert_int_equal(systemd_store_fd(STDOUT_FILENO, "x"), EAFNOSUPPORT);
	snprintf(too_long, sizeof(too_long), "@%0150d", 0);
	setenv("NOTIFY_SOCKET", too_long, 1);
	assert_int_equal(systemd_store_fd(STDOUT_FILENO, "x"), ENAMETOOLONG);
}

/* With one descriptor in place, and none after it. */
static int
take_announced(pid_t receiver, const char *count)
{
	char pid[20];

	dup2(STDOUT_FILENO, SYSTEMD_FIRST_FD);
	close(SYSTEMD_FIRST_FD + 1);
	snprintf(pid, sizeof(pid), "%d", receiver);
	setenv("LISTEN_PID", pid, 1);
	setenv("LISTEN_FDS", count, 1);
	return systemd_take_fds();
}

static void
descriptors_are_taken_once_and_not_passed_on(void **state)
{
	(void)state;
	assert_int_equal(take_announced(getpid(), "1"), 1);
	assert_int_equal(fcntl(SYSTEMD_FIRST_FD, F_GETFD), FD_CLOEXEC);
	assert_int_equal(systemd_take_fds(), 0);
}

static void
descriptors_of_others_and_missing_ones_are_not_taken(void **state)
{
	(void)state;
	assert_int_equal(take_announced(getpid() + 1, "1"), 0);
	assert_int_equal(take_announced(getpid(), "1x"), 0);
	assert_int_equal(take_announced(getpid(), "-1"), 0);
	assert_int_equal(take_announced(getpid(), "4294967297"), 0);
	assert_int_equal(take_announced(getpid(), "2147483647"), 1);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_message_reaches_a_socket_with_a_path),
	    cmocka_unit_test(a_descriptor_reaches_an_abstract_socket),
	    cmocka_unit_test(only_a_manager_that_is_named_can_be_missed),
	    cmocka_unit_test(descriptors_are_taken_once_and_not_passed_on),
	    cmocka_unit_test(
		descriptors_of_others_and_missing_ones_are_not_taken),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
