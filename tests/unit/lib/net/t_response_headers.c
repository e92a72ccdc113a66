#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/net/response_headers.h"

static struct response_headers all;

static int
forget(void **state)
{
	(void)state;
	response_headers_fini(&all);
	return 0;
}

static void
add(const char *line)
{
	response_headers_add(&all, slice_str(line));
}

static void
the_first_of_a_name_is_found_in_any_case(void **state)
{
	(void)state;
	add("HTTP/1.1 200 OK\r\n");
	add("ETag:  \"a:b\" \r\n");
	add("etag: second\r\n");
	add("Empty:\r\n");
	add("no colon\r\n");
	assert_string_equal(response_headers_find(&all, "ETAG"), "\"a:b\"");
	assert_string_equal(response_headers_find(&all, "Empty"), "");
	assert_null(response_headers_find(&all, "ETa"));
}

static void
only_the_last_response_counts_with_its_trailers(void **state)
{
	(void)state;
	add("HTTP/1.1 307 Temporary Redirect\r\n");
	add("Location: /there\r\n");
	add("\r\n");
	add("HTTP/2 200 \r\n");
	add("\r\n");
	add("grpc-status: 5\r\n");
	assert_null(response_headers_find(&all, "Location"));
	assert_string_equal(response_headers_find(&all, "grpc-status"), "5");
}

static void
a_folded_line_is_no_header_of_its_own(void **state)
{
	(void)state;
	add(" before: any\r\n");
	add("Link: <a>,\r\n");
	add("\t<http://b>\r\n");
	assert_string_equal(
	    response_headers_find(&all, "Link"), "<a>, <http://b>");
}

static void
too_many_lines_are_not_kept(void **state)
{
	(void)state;
	for (int i = 1; i < RESPONSE_HEADERS_MAX; i++)
		add("Filler: x\r\n");
	add("Last: x\r\n");
	add("Beyond: x\r\n");
	assert_non_null(response_headers_find(&all, "Last"));
	assert_null(response_headers_find(&all, "Beyond"));
}

static void
too_many_bytes_are_not_kept(void **state)
{
	static char line[RESPONSE_HEADERS_MAX_BYTES] = "Long:";

	(void)state;
	memset(line + 5, 'x', sizeof(line) - 6);
	add(line);
	add("Beyond: x\r\n");
	assert_non_null(response_headers_find(&all, "Long"));
	assert_null(response_headers_find(&all, "Beyond"));
}

#define TEST(f) cmocka_unit_test_teardown(f, forget)

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(the_first_of_a_name_is_found_in_any_case),
	    TEST(only_the_last_response_counts_with_its_trailers),
	    TEST(a_folded_line_is_no_header_of_its_own),
	    TEST(too_many_lines_are_not_kept),
	    TEST(too_many_bytes_are_not_kept),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
