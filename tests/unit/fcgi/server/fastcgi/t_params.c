#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "fcgi/server/fastcgi/params.h"

static struct slice values[HEADERS];
static struct params_info info;

static int
forget(void **state)
{
	(void)state;
	buf_fini(&info.joined);
	return 0;
}

static void
assert_is(enum request_header h, const char *expected)
{
	assert_non_null(values[h].p);
	if (!slice_is(values[h], expected))
		fail_msg(
		    "%.*s, not %s", (int)values[h].n, values[h].p, expected);
}

static bool
is_newer(enum request_header h)
{
	return (info.newer >> h & 1) != 0;
}

static void
known_headers_are_parsed(void **state)
{
	static char *sent[] = {"REQUEST_METHOD=GET", "HTTP_X_OTHER=1",
	    "HTTP_ACCEPT=a=b", "HTTP_KURRENT_OTHER=2", "HTTP_ES_=3", "=4", "5",
	    "HTTP_KURRENT_EVENTTYPE_AND_WHAT_NO_NAME_IS_LONG_ENOUGH_FOR=6",
	    "HTTP_ES_EVENTTYPE=", NULL};
	size_t i, n = 0;

	(void)state;
	params_parse(values, &info, sent);
	assert_is(HEADER_METHOD, "GET");
	assert_is(HEADER_ACCEPT, "a=b");
	assert_is(HEADER_ES_EVENT_TYPE, "");
	for (i = 0; i < HEADERS; i++)
		n += values[i].p != NULL;
	assert_int_equal(n, 3);
	params_parse(values, &info, sent + 9);
	assert_null(values[HEADER_METHOD].p);
}

static void
a_newer_name_wins_wherever_it_stands(void **state)
{
	static char *sent[] = {"HTTP_ES_EXPECTEDVERSION=1",
	    "HTTP_KURRENT_EXPECTEDVERSION=2", "HTTP_KURRENT_HARDDELETE=true",
	    "HTTP_ES_HARDDELETE=false", "HTTP_ES_HARDDELETE=false",
	    "HTTP_ES_LONGPOLL=3", NULL};

	(void)state;
	params_parse(values, &info, sent);
	assert_is(HEADER_ES_EXPECTED_VERSION, "2");
	assert_is(HEADER_ES_HARD_DELETE, "true");
	assert_is(HEADER_ES_LONG_POLL, "3");
	assert_true(is_newer(HEADER_ES_EXPECTED_VERSION));
	assert_true(is_newer(HEADER_ES_HARD_DELETE));
	assert_false(is_newer(HEADER_ES_LONG_POLL));
}

static void
what_is_sent_more_than_once_is_a_list(void **state)
{
	static char *sent[] = {"HTTP_IF_NONE_MATCH=\"1\"", "HTTP_ACCEPT=a",
	    "HTTP_IF_NONE_MATCH=\"2\"", "HTTP_ACCEPT=b", "HTTP_ACCEPT=c",
	    "HTTP_ES_EVENTID=1", "HTTP_KURRENT_EVENTID=2",
	    "HTTP_KURRENT_EVENTID=3", "HTTP_HOST=h", NULL};

	(void)state;
	params_parse(values, &info, sent);
	assert_is(HEADER_IF_NONE_MATCH, "\"1\", \"2\"");
	assert_is(HEADER_ACCEPT, "a, b, c");
	assert_is(HEADER_ES_EVENT_ID, "2, 3");
	assert_is(HEADER_HOST, "h");
	assert_null(info.twice);
	assert_false(buf_failed(&info.joined));
}

static void
parse_two(const char *one, const char *other)
{
	static char first[64], second[64];

	snprintf(first, sizeof(first), "%s", one);
	snprintf(second, sizeof(second), "%s", other);
	params_parse(values, &info, (char *[]){first, second, NULL});
}

static void
no_password_stays_of_two(void **state)
{
	char first[] = "HTTP_AUTHORIZATION=Basic one",
	     second[] = "HTTP_AUTHORIZATION=Basic two";

	(void)state;
	params_parse(values, &info, (char *[]){first, second, NULL});
	assert_string_equal(info.twice, "Authorization");
	assert_int_equal(strlen(first), strlen("HTTP_AUTHORIZATION="));
	assert_int_equal(strlen(second), strlen("HTTP_AUTHORIZATION="));
}

/* The second is a client's, who wrote _ for -, or the first. */
static void
duplicates_of_a_fronts_header_are_refused(void **state)
{
	(void)state;
	parse_two("HTTP_ES_TRUSTEDAUTH=ann; writers",
	    "HTTP_ES_TRUSTEDAUTH=x; $admins");
	assert_string_equal(info.twice, "ES-TrustedAuth");
	parse_two("HTTP_ES_TRUSTEDAUTH=,", "HTTP_ES_TRUSTEDAUTH=x; $admins");
	assert_string_equal(info.twice, "ES-TrustedAuth");
	parse_two("HTTP_X_FORWARDED_HOST=a", "HTTP_X_FORWARDED_HOST=b");
	assert_string_equal(info.twice, "X-Forwarded-Host");
	parse_two("HTTP_X_FORWARDED_PROTO=https", "HTTP_X_FORWARDED_PROTO=,");
	assert_string_equal(info.twice, "X-Forwarded-Proto");
	parse_two("HTTP_X_FORWARDED_FOR=a, ,", "HTTP_X_FORWARDED_FOR=b");
	assert_string_equal(info.twice, "X-Forwarded-For");
}

/* As HAProxy does, which adds a line of its own. */
static void
two_that_fit_together_are_accepted(void **state)
{
	(void)state;
	parse_two("HTTP_X_FORWARDED_FOR=a, b", "HTTP_X_FORWARDED_FOR=c");
	assert_null(info.twice);
	assert_is(HEADER_FORWARDED_FOR, "a, b, c");
	parse_two("HTTP_X_FORWARDED_PORT=80", "HTTP_X_FORWARDED_PORT=80");
	assert_null(info.twice);
	assert_is(HEADER_FORWARDED_PORT, "80");
}

/* By which a front shows that a header is its own. */
static void
an_empty_end_of_a_list_is_left_out(void **state)
{
	(void)state;
	parse_two("HTTP_ES_TRUSTEDAUTH=ann; a, b, ,", "HTTP_X_FORWARDED_FOR=,");
	assert_null(info.twice);
	assert_is(HEADER_ES_TRUSTED_AUTH, "ann; a, b");
	assert_null(values[HEADER_FORWARDED_FOR].p);
	parse_two("HTTP_ACCEPT=a,", "HTTP_HOST=");
	assert_is(HEADER_ACCEPT, "a,");
	assert_is(HEADER_HOST, "");
}

/* A web server that keeps ES-TrustedAuth from clients knows no other. */
static void
trust_has_no_newer_name(void **state)
{
	static char *sent[] = {"HTTP_KURRENT_TRUSTEDAUTH=x; $admins", NULL};

	(void)state;
	params_parse(values, &info, sent);
	assert_null(values[HEADER_ES_TRUSTED_AUTH].p);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(known_headers_are_parsed),
	    cmocka_unit_test(a_newer_name_wins_wherever_it_stands),
	    cmocka_unit_test(what_is_sent_more_than_once_is_a_list),
	    cmocka_unit_test(no_password_stays_of_two),
	    cmocka_unit_test(duplicates_of_a_fronts_header_are_refused),
	    cmocka_unit_test(two_that_fit_together_are_accepted),
	    cmocka_unit_test(an_empty_end_of_a_list_is_left_out),
	    cmocka_unit_test(trust_has_no_newer_name),
	};

	return cmocka_run_group_tests(tests, NULL, forget);
}
