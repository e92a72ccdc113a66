/* The tables that turn an error into what a client is told. */
#include "config.h"

#include <stdlib.h>

#include "fcgi/grpc/call.h"
#include "fcgi/grpc/errors.h"
#include "fcgi/http/errors.h"
#include "fcgi/http/response.h"
#include "lib/alloc.h"
#include "lib/array_size.h"
#include "tests/unit/fixtures/request.h"

#define MASTER "http://127.0.0.1:2114"

static struct request *
begin_failed(const struct protocol *protocol, enum err e)
{
	struct request *r = fixture_request_begin(protocol);

	if (e == ERR_REDIRECT)
		r->failure.master_url = xasprintf("%s", MASTER);
	fail_with(r, e);
	return r;
}

/* What follows a text that must have been sent. */
static const char *
after(const char *sent, const char *text)
{
	const char *found = strstr(sent, text);

	if (found == NULL)
		fail_msg("\"%s\" is not in \"%s\"", text, sent);
	return found + strlen(text);
}

static void
server_errors_are_those_with_a_5xx(void **state)
{
	enum err e;

	(void)state;
	for (e = ERR_OK; e < ERR_COUNT; e++)
		if (failure_is_servers(e) != (http_status_of(e) >= 500))
			fail_msg("error %d is a %d", e, http_status_of(e));
}

/* A redirect has a Location in place of a body. */
static void
http_explains_every_error(void **state)
{
	const char *sent;
	enum err e;

	(void)state;
	for (e = ERR_OK + 1; e < ERR_COUNT; e++) {
		sent = fixture_request_end(begin_failed(&http_protocol, e));
		assert_int_equal(strtol(after(sent, "Status: "), NULL, 10),
		    http_status_of(e));
		if (e == ERR_REDIRECT) {
			assert_int_equal(http_status_of(e), 307);
			after(sent, "\r\nLocation: " MASTER "/s\r\n");
		} else {
			assert_in_range(http_status_of(e), 400, 599);
			assert_true(strcspn(after(sent, "\r\n\r\n"), "\n") > 0);
		}
	}
}

static void
grpc_explains_every_error(void **state)
{
	const char *sent;
	enum err e;

	(void)state;
	for (e = ERR_OK + 1; e < ERR_COUNT; e++) {
		sent = fixture_request_end(begin_failed(&grpc_protocol, e));
		assert_in_range(
		    strtol(after(sent, "grpc-status: "), NULL, 10), 1, 16);
		assert_true(strcspn(after(sent, "grpc-message: "), "\r") > 0);
	}
}

static void
http_reports_a_failure_once(void **state)
{
	struct request *r = begin_failed(&http_protocol, ERR_BUSY);
	const char *sent;

	(void)state;
	http_report_status(r);
	buf_add_str(&r->reply.body, "a document");
	sent = fixture_request_end(r);
	assert_null(strstr(after(sent, "Retry-After: "), "Retry-After: "));
	assert_string_equal(after(sent, "\r\n\r\n"), "a document");
}

/* A handler reports early when its facts do not outlive it. */
static void
grpc_reports_a_failure_once(void **state)
{
	struct request *r = begin_failed(&grpc_protocol, ERR_NO_STREAM);
	const char *sent;

	(void)state;
	r->failure.stream = slice_str("first");
	grpc_report(r);
	r->failure.stream = slice_str("second");
	sent = fixture_request_end(r);
	assert_null(strstr(after(sent, "grpc-status: "), "grpc-status: "));
	assert_string_equal(after(sent, "stream-name: "), "first\r\n\r\n");
}

/* A % is escaped only in grpc-message. */
static void
names_become_escaped_trailers(void **state)
{
	struct request *r = begin_failed(&grpc_protocol, ERR_NO_GROUP);

	(void)state;
	r->failure.stream = slice_str("a\r\nb");
	r->failure.group = slice_str("\xc3\xbc 5%");
	r->failure.login = slice("a\0b", 3);
	r->failure.event_id = slice_str("~\x7f");
	after(fixture_request_end(r),
	    "\r\nstream-name: a%0D%0Ab\r\ngroup-name: %C3%BC 5%\r\n"
	    "login-name: a%00b\r\nevent-id: ~%7F\r\n");
}

static void
an_error_has_the_trailers_of_its_own_facts(void **state)
{
	static const struct {
		enum err e;
		const char *trailers;
	} cases[] = {
	    {ERR_WRONG_VERSION,
		"\r\nexpected-version: -1\r\nactual-version: 7\r\n\r\n"},
	    {ERR_EVENT_TOO_LARGE, "\r\nmaximum-append-event-size: 10\r\n"
				  "proposed-append-event-size: 11\r\n\r\n"},
	    {ERR_APPEND_TOO_LARGE, "\r\nmaximum-append-size: 10\r\n\r\n"},
	    {ERR_REDIRECT, "\r\nleader-endpoint-host: 127.0.0.1\r\n"},
	    {ERR_INVALID, "\r\n\r\n"},
	};
	struct request *r;
	const char *sent;
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		r = begin_failed(&grpc_protocol, cases[i].e);
		r->failure.expected = -1;
		r->failure.actual = 7;
		r->failure.limit = 10;
		r->failure.size = 11;
		sent = fixture_request_end(r);
		after(sent, cases[i].trailers);
		assert_int_equal(strstr(sent, "actual-version") != NULL,
		    cases[i].e == ERR_WRONG_VERSION);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(server_errors_are_those_with_a_5xx),
	    cmocka_unit_test(http_explains_every_error),
	    cmocka_unit_test(grpc_explains_every_error),
	    cmocka_unit_test(http_reports_a_failure_once),
	    cmocka_unit_test(grpc_reports_a_failure_once),
	    cmocka_unit_test(names_become_escaped_trailers),
	    cmocka_unit_test(an_error_has_the_trailers_of_its_own_facts),
	};

	return cmocka_run_group_tests(
	    tests, fixture_server_setup, fixture_server_teardown);
}
