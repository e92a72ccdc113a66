#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "gateway/http2/request_headers.h"
#include "lib/array_size.h"
#include "lib/net/fastcgi.h"

static struct request r;

static void
add(const char *name, const char *value)
{
	request_add(&r, slice_str(name), slice_str(value));
}

static int
begin(void **state)
{
	(void)state;
	r = request_empty;
	return 0;
}

static int
end(void **state)
{
	(void)state;
	request_fini(&r);
	return 0;
}

/* The parameters as a worker gets them: "NAME=value;". */
static void
assert_parameters(const char *expected)
{
	struct slice rest = buf_slice(&r.parameters), name, value;
	struct buf text = {0};

	while (fastcgi_take_pair(&rest, &name, &value)) {
		buf_add_slice(&text, name);
		buf_add_char(&text, '=');
		buf_add_slice(&text, value);
		buf_add_char(&text, ';');
	}
	buf_add_char(&text, '\0');
	assert_false(buf_failed(&text));
	assert_string_equal(text.p, expected);
	buf_fini(&text);
}

static void
fields_become_parameters(void **state)
{
	(void)state;
	add(":method", "POST");
	add(":scheme", "http");
	add(":authority", "here:1");
	add(":path", "/a%2Fb?c");
	add("content-type", "text/plain");
	add("x-forwarded-for", "::1");
	add("accept", "a");
	add("accept", "b");
	assert_parameters("REQUEST_METHOD=POST;REQUEST_SCHEME=http;"
			  "HTTP_HOST=here:1;REQUEST_URI=/a%2Fb?c;"
			  "CONTENT_TYPE=text/plain;HTTP_X_FORWARDED_FOR=::1;"
			  "HTTP_ACCEPT=a;HTTP_ACCEPT=b;");
	assert_true(r.has_path && !r.is_grpc && !r.is_duplex);
}

static void
names_that_could_forge_others_are_left_out(void **state)
{
	static char long_name[300];

	(void)state;
	memset(long_name, 'a', sizeof(long_name) - 1);
	add("x_forwarded_for", "1.2.3.4");
	add("x.forwarded.for", "1.2.3.4");
	add("x!", "1");
	add("", "1");
	add(long_name, "1");
	assert_parameters("");
}

static void
known_fields_are_parsed(void **state)
{
	(void)state;
	add("content-type", "application/grpc+proto");
	add("content-length", "42");
	add("origin", "http://a.example");
	add("x-request-id", "an-id_1.2");
	add(":path", "/event_store.client.streams.Streams/BatchAppend");
	assert_true(r.is_grpc && r.may_be_foreign && r.is_duplex);
	assert_int_equal(r.length, 42);
	assert_string_equal(r.id, "an-id_1.2");
}

static void
a_time_is_read_in_all_its_units(void **state)
{
	static const struct {
		const char *text;
		int64_t ms;
	} cases[] = {
	    {"99999999H", INT64_C(359999996400000)},
	    {"2M", 120000},
	    {"3S", 3000},
	    {"4m", 4},
	    {"5000u", 5},
	    {"6000000n", 6},
	    {"0S", 0},
	    {"", -1},
	    {"S", -1},
	    {"5", -1},
	    {"-1S", -1},
	    {"123456789S", -1},
	};
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		r.timeout_ms = -1;
		add("grpc-timeout", cases[i].text);
		assert_int_equal(r.timeout_ms, cases[i].ms);
	}
}

static void
an_id_that_could_be_more_of_a_log_line_is_ignored(void **state)
{
	static char long_id[REQUEST_ID_SIZE + 1];
	const char *const cases[] = {"a b", "a\nb", "a=b", "\xc3\xa9", long_id};
	size_t i;

	(void)state;
	memset(long_id, 'a', REQUEST_ID_SIZE);
	request_add(&r, slice_str("x-request-id"), slice(NULL, 0));
	assert_string_equal(r.id, "");
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		add("x-request-id", cases[i]);
		assert_string_equal(r.id, "");
	}
}

static void
a_head_is_bounded(void **state)
{
	static char much[REQUEST_HEAD_MAX];
	size_t i;

	(void)state;
	memset(much, 'a', sizeof(much) - 1);
	for (i = 0; i < REQUEST_FIELDS_MAX; i++)
		add("a", "1");
	assert_false(r.is_too_large);
	add("a", "1");
	assert_true(r.is_too_large);
	r.is_too_large = false;
	r.nfields = 0;
	add("a", much);
	assert_true(r.is_too_large);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(
		fields_become_parameters, begin, end),
	    cmocka_unit_test_setup_teardown(
		names_that_could_forge_others_are_left_out, begin, end),
	    cmocka_unit_test_setup_teardown(
		known_fields_are_parsed, begin, end),
	    cmocka_unit_test_setup_teardown(
		a_time_is_read_in_all_its_units, begin, end),
	    cmocka_unit_test_setup_teardown(
		an_id_that_could_be_more_of_a_log_line_is_ignored, begin, end),
	    cmocka_unit_test_setup_teardown(a_head_is_bounded, begin, end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
