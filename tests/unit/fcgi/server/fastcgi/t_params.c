#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "fcgi/server/fastcgi/params.h"

static struct slice values[HEADERS];
static struct headers_notes notes;

static int
forget(void **state)
{
	(void)state;
	buf_fini(&notes.joined);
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
	return (notes.newer >> h & 1) != 0;
}

static void
what_somebody_reads_is_taken(void **state)
{
	static char *said[] = {"REQUEST_METHOD=GET", "HTTP_X_OTHER=1",
	    "HTTP_ACCEPT=a=b", "HTTP_KURRENT_OTHER=2", "HTTP_ES_=3", "=4", "5",
	    "HTTP_KURRENT_EVENTTYPE_AND_WHAT_NO_NAME_IS_LONG_ENOUGH_FOR=6",
	    "HTTP_ES_EVENTTYPE=", NULL};
	size_t i, n = 0;

	(void)state;
	headers_take(values, &notes, said);
	assert_is(HEADER_METHOD, "GET");
	assert_is(HEADER_ACCEPT, "a=b");
	assert_is(HEADER_ES_EVENT_TYPE, "");
	for (i = 0; i < HEADERS; i++)
		n += values[i].p != NULL;
	assert_int_equal(n, 3);
	headers_take(values, &notes, said + 9);
	assert_null(values[HEADER_METHOD].p);
}

static void
a_newer_name_wins_wherever_it_stands(void **state)
{
	static char *said[] = {"HTTP_ES_EXPECTEDVERSION=1",
	    "HTTP_KURRENT_EXPECTEDVERSION=2", "HTTP_KURRENT_HARDDELETE=true",
	    "HTTP_ES_HARDDELETE=false", "HTTP_ES_HARDDELETE=false",
	    "HTTP_ES_LONGPOLL=3", NULL};

	(void)state;
	headers_take(values, &notes, said);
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
	static char *said[] = {"HTTP_IF_NONE_MATCH=\"1\"", "HTTP_ACCEPT=a",
	    "HTTP_IF_NONE_MATCH=\"2\"", "HTTP_ACCEPT=b", "HTTP_ACCEPT=c",
	    "HTTP_ES_EVENTID=1", "HTTP_KURRENT_EVENTID=2",
	    "HTTP_KURRENT_EVENTID=3", "HTTP_HOST=h", NULL};

	(void)state;
	headers_take(values, &notes, said);
	assert_is(HEADER_IF_NONE_MATCH, "\"1\", \"2\"");
	assert_is(HEADER_ACCEPT, "a, b, c");
	assert_is(HEADER_ES_EVENT_ID, "2, 3");
	assert_is(HEADER_HOST, "h");
	assert_null(notes.twice);
	assert_false(buf_failed(&notes.joined));
}

static void
take_two(const char *one, const char *other)
{
	static char first[64], second[64];

	snprintf(first, sizeof(first), "%s", one);
	snprintf(second, sizeof(second), "%s", other);
	headers_take(values, &notes, (char *[]){first, second, NULL});
}

static void
no_password_stays_of_two(void **state)
{
	char first[] = "HTTP_AUTHORIZATION=Basic one",
	     second[] = "HTTP_AUTHORIZATION=Basic two";

	(void)state;
	headers_take(values, &notes, (char *[]){first, second, NULL});
	assert_string_equal(notes.twice, "Authorization");
	assert_int_equal(strlen(first), strlen("HTTP_AUTHORIZATION="));
	assert_int_equal(strlen(second), strlen("HTTP_AUTHORIZATION="));
}

/* The second is a client's, who wrote _ for -, or the first. */
static void
two_that_a_front_says_are_refused(void **state)
{
	(void)state;
	take_two("HTTP_ES_TRUSTEDAUTH=ann; writers",
	    "HTTP_ES_TRUSTEDAUTH=x; $admins");
	assert_string_equal(notes.twice, "ES-TrustedAuth");
	take_two("HTTP_ES_TRUSTEDAUTH=,", "HTTP_ES_TRUSTEDAUTH=x; $admins");
	assert_string_equal(notes.twice, "ES-TrustedAuth");
	take_two("HTTP_X_FORWARDED_HOST=a", "HTTP_X_FORWARDED_HOST=b");
	assert_string_equal(notes.twice, "X-Forwarded-Host");
	take_two("HTTP_X_FORWARDED_PROTO=https", "HTTP_X_FORWARDED_PROTO=,");
	assert_string_equal(notes.twice, "X-Forwarded-Proto");
	take_two("HTTP_X_FORWARDED_FOR=a, ,", "HTTP_X_FORWARDED_FOR=b");
	assert_string_equal(notes.twice, "X-Forwarded-For");
}

/* As HAProxy does, which adds a line of its own. */
static void
two_that_fit_together_are_taken(void **state)
{
	(void)state;
	take_two("HTTP_X_FORWARDED_FOR=a, b", "HTTP_X_FORWARDED_FOR=c");
	assert_null(notes.twice);
	assert_is(HEADER_FORWARDED_FOR, "a, b, c");
	take_two("HTTP_X_FORWARDED_PORT=80", "HTTP_X_FORWARDED_PORT=80");
	assert_null(notes.twice);
	assert_is(HEADER_FORWARDED_PORT, "80");
}

/* By which a front shows that a header is its own. */
static void
an_empty_end_of_a_list_is_left_out(void **state)
{
	(void)state;
	take_two("HTTP_ES_TRUSTEDAUTH=ann; a, b, ,", "HTTP_X_FORWARDED_FOR=,");
	assert_null(notes.twice);
	assert_is(HEADER_ES_TRUSTED_AUTH, "ann; a, b");
	assert_null(values[HEADER_FORWARDED_FOR].p);
	take_two("HTTP_ACCEPT=a,", "HTTP_HOST=");
	assert_is(HEADER_ACCEPT, "a,");
	assert_is(HEADER_HOST, "");
}

/* A web server that keeps ES-TrustedAuth from clients knows no other. */
static void
trust_has_no_newer_name(void **state)
{
	static char *said[] = {"HTTP_KURRENT_TRUSTEDAUTH=x; $admins", NULL};

	(void)state;
	headers_take(values, &notes, said);
	assert_null(values[HEADER_ES_TRUSTED_AUTH].p);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(what_somebody_reads_is_taken),
	    cmocka_unit_test(a_newer_name_wins_wherever_it_stands),
	    cmocka_unit_test(what_is_sent_more_than_once_is_a_list),
	    cmocka_unit_test(no_password_stays_of_two),
	    cmocka_unit_test(two_that_a_front_says_are_refused),
	    cmocka_unit_test(two_that_fit_together_are_taken),
	    cmocka_unit_test(an_empty_end_of_a_list_is_left_out),
	    cmocka_unit_test(trust_has_no_newer_name),
	};

	return cmocka_run_group_tests(tests, NULL, forget);
}
