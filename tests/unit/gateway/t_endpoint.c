#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "gateway/endpoint.h"
#include "lib/array_size.h"

static struct endpoint
endpoint(const char *text)
{
	struct endpoint e;

	assert_true(endpoint_read(&e, text));
	return e;
}

static void
endpoints_are_read_and_printed(void **state)
{
	static const char *const cases[] = {
	    "127.0.0.1:2113", "0.0.0.0:1", "[::1]:65535", "[2001:db8::1]:80"};
	char printed[ENDPOINT_TEXT_SIZE];
	struct sockaddr_storage s;
	struct endpoint e;
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		e = endpoint(cases[i]);
		s = endpoint_socket_address(&e);
		e = endpoint_of(&s);
		endpoint_print(printed, &e);
		assert_string_equal(printed, cases[i]);
	}
}

static void
what_is_no_endpoint_is_refused(void **state)
{
	static const char *const cases[] = {"", ":", "127.0.0.1", "2113",
	    "127.0.0.1:", "127.0.0.1:0", "127.0.0.1:65536",
	    "127.0.0.1:99999999", "127.0.0.1:80x", "127.0.0.1:-1", ":80",
	    "localhost:80", "::1:80", "[::1]80", "[::1:80"};
	struct endpoint e;
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++)
		assert_false(endpoint_read(&e, cases[i]));
}

static void
only_this_machine_reaches_a_loopback_address(void **state)
{
	static const char *const here[] = {
	    "127.0.0.1:1", "127.1.2.3:1", "[::1]:1", "[::ffff:127.0.0.1]:1"};
	static const char *const elsewhere[] = {
	    "0.0.0.0:1", "[::]:1", "128.0.0.1:1", "[7f00::1]:1"};
	struct endpoint e;
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(here); i++) {
		e = endpoint(here[i]);
		assert_true(endpoint_is_loopback(&e));
	}
	for (i = 0; i < ARRAY_SIZE(elsewhere); i++) {
		e = endpoint(elsewhere[i]);
		assert_false(endpoint_is_loopback(&e));
	}
}

static void
a_proxy_says_who_connects_to_whom(void **state)
{
	static const struct {
		const char *client, *server, *line;
	} cases[] = {
	    {"192.0.2.1:65535", "192.0.2.2:80",
		"PROXY TCP4 192.0.2.1 192.0.2.2 65535 80\r\n"},
	    {"[2001:db8::1]:1", "[::1]:2113",
		"PROXY TCP6 2001:db8::1 ::1 1 2113\r\n"},
	};
	struct endpoint client, server;
	struct buf line = {0};
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		client = endpoint(cases[i].client);
		server = endpoint(cases[i].server);
		buf_reset(&line);
		endpoint_add_proxy_line(&line, &client, &server);
		assert_false(buf_failed(&line));
		assert_true(slice_is(buf_slice(&line), cases[i].line));
	}
	buf_fini(&line);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(endpoints_are_read_and_printed),
	    cmocka_unit_test(what_is_no_endpoint_is_refused),
	    cmocka_unit_test(only_this_machine_reaches_a_loopback_address),
	    cmocka_unit_test(a_proxy_says_who_connects_to_whom),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
