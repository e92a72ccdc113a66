#include "config.h"

#include "fcgi/http/response.h"
#include "tests/unit/fixtures/request.h"

static bool
is_503(const char *sent)
{
	return slice_starts(slice_str(sent), "Status: 503 ");
}

/* The reply to a write, with room for so many bytes of headers; 0: any. */
static const char *
send_created(size_t limit)
{
	struct request *r = fixture_request_begin(&http_protocol);

	r->out.limit = limit;
	http_set_status(r, 201, "Created");
	reply_header(&r->reply, "Location", "http://127.0.0.1/streams/a/0");
	buf_add_str(&r->reply.body, "written");
	return fixture_request_end(r);
}

/* However little of it fits: a front server would make a 302 of the rest. */
static void
an_answer_that_does_not_fit_is_503(void **state)
{
	const char *sent = send_created(0);
	size_t limit, head = strlen(sent) - strlen("written");

	(void)state;
	assert_true(slice_starts(slice_str(sent), "Status: 201 "));
	assert_string_equal(sent + head - 4, "\r\n\r\nwritten");
	for (limit = 1; limit < head; limit += 7)
		assert_true(is_503(send_created(limit)));
}

/* The line that says so may find no room either. */
static void
an_answer_that_failed_is_503_whatever_comes_after(void **state)
{
	struct request *r = fixture_request_begin(&http_protocol);
	const char *sent;

	(void)state;
	buf_fail(&r->reply.body);
	buf_add_str(&r->reply.body, "the rest");
	sent = fixture_request_end(r);
	assert_true(is_503(sent));
	assert_null(strstr(sent, "the rest"));

	r = fixture_request_begin(&http_protocol);
	r->reply.body.limit = 1;
	buf_fail(&r->reply.headers);
	sent = fixture_request_end(r);
	assert_true(is_503(sent));
	assert_int_equal(r->http->status, 503);
	assert_non_null(strstr(sent, "The server is out of memory"));
}

static void
a_header_is_found_by_its_whole_name(void **state)
{
	struct reply r = {.is_streamed = false};

	(void)state;
	assert_null(reply_find(&r, "ETag").p);
	reply_header(&r, "ETag-Other", "1");
	reply_header(&r, "X", "ETag: 2");
	assert_null(reply_find(&r, "ETag").p);
	reply_header(&r, "ETag", "\"3\"");
	reply_header(&r, "Vary", "Accept");
	assert_true(slice_is(reply_find(&r, "ETag"), "\"3\""));
	assert_true(slice_is(reply_find(&r, "Vary"), "Accept"));
	reply_fini(&r);
}

/* Else a cache keeps a 404 until the event is there, and longer. */
static void
what_may_be_kept_says_so_itself(void **state)
{
	struct request *r = fixture_request_begin(&http_protocol);

	(void)state;
	fail_with(r, ERR_NO_EVENT);
	assert_non_null(
	    strstr(fixture_request_end(r), "\r\nCache-Control: no-store"));
	r = fixture_request_begin(&http_protocol);
	reply_header(&r->reply, "Cache-Control", "max-age=1");
	assert_null(strstr(fixture_request_end(r), "no-store"));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(an_answer_that_does_not_fit_is_503),
	    cmocka_unit_test(an_answer_that_failed_is_503_whatever_comes_after),
	    cmocka_unit_test(a_header_is_found_by_its_whole_name),
	    cmocka_unit_test(what_may_be_kept_says_so_itself),
	};

	return cmocka_run_group_tests(
	    tests, fixture_server_setup, fixture_server_teardown);
}
