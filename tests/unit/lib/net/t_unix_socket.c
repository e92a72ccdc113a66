#include "config.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/net/unix_socket.h"

/* The path of the socket in it does not fit a struct sockaddr_un. */
static char folder[200], path[210];

static int
make_folder(void **state)
{
	(void)state;
	snprintf(folder, sizeof(folder), "/tmp/t_unix_socket.%0120d.XXXXXX", 0);
	assert_non_null(mkdtemp(folder));
	snprintf(path, sizeof(path), "%s/s", folder);
	return 0;
}

static int
remove_folder(void **state)
{
	(void)state;
	unlink(path);
	return rmdir(folder);
}

static void
a_long_path_works_only_as_a_folder(void **state)
{
	const int listener = unix_socket_listen(folder, "s", 0);
	const int fd = unix_socket_connect(folder, "s", UNIX_SOCKET_NO_TIMEOUT);

	(void)state;
	assert_true(unix_socket_send(fd, slice_str("hello")));
	assert_int_equal(unix_socket_connect(NULL, path, 1), -ENAMETOOLONG);
	close(listener);
	close(fd);
}

static void
a_dead_listener_differs_from_none_and_is_replaced(void **state)
{
	(void)state;
	assert_int_equal(unix_socket_connect(folder, "s", 1), -ENOENT);
	assert_int_equal(close(unix_socket_listen(folder, "s", 0)), 0);
	assert_int_equal(unix_socket_connect(folder, "s", 1), -ECONNREFUSED);
	assert_int_equal(close(unix_socket_listen(folder, "s", 0)), 0);
}

static void
a_socket_in_a_folder_is_private(void **state)
{
	struct stat st;

	(void)state;
	umask(0);
	assert_int_equal(close(unix_socket_listen(folder, "s", 0)), 0);
	assert_int_equal(stat(path, &st), 0);
	assert_int_equal(st.st_mode & 0777, 0600);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, make_folder, remove_folder)

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(a_long_path_works_only_as_a_folder),
	    TEST(a_dead_listener_differs_from_none_and_is_replaced),
	    TEST(a_socket_in_a_folder_is_private),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
