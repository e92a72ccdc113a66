/* A reply as gRPC clients get it. */
#include "config.h"

#include "fcgi/grpc/call.h"
#include "tests/unit/fixtures/request.h"

static void
messages_come_in_a_chunk_before_the_status(void **state)
{
	struct request *r = fixture_request_begin(&grpc_protocol);

	(void)state;
	buf_add_str(&r->reply.body, "0123456789abcdef");
	assert_string_equal(fixture_request_end(r),
	    "Status: 200 OK\r\nContent-Type: application/grpc\r\n"
	    "Transfer-Encoding: chunked\r\n\r\n"
	    "10\r\n0123456789abcdef\r\n0\r\ngrpc-status: 0\r\n\r\n");
}

static void
a_refusal_has_headers_alone(void **state)
{
	struct request *r = fixture_request_begin(&grpc_protocol);

	(void)state;
	fail_because(r, ERR_INVALID, "50 % of \xc3\xbc.");
	assert_string_equal(fixture_request_end(r),
	    "Status: 200 OK\r\nContent-Type: application/grpc\r\n"
	    "grpc-status: 3\r\n"
	    "grpc-message: 50 %25 of %C3%BC.\r\n\r\n");
}

static void
a_store_error_has_a_name(void **state)
{
	struct request *r = fixture_request_begin(&grpc_protocol);
	const char *sent;

	(void)state;
	r->failure.stream = slice_str("a\r\nb");
	fail_with(r, ERR_DELETED);
	sent = fixture_request_end(r);
	assert_non_null(strstr(sent, "grpc-status: 9\r\n"));
	assert_non_null(strstr(sent, "exception: stream-deleted\r\n"));
	assert_non_null(strstr(sent, "stream-name: a%0D%0Ab\r\n"));
}

static void
trailers_of_errors_are_not_sent_with_success(void **state)
{
	struct request *r = fixture_request_begin(&grpc_protocol);

	(void)state;
	r->failure.stream = slice_str("a");
	buf_add_str(&r->reply.body, "m");
	assert_null(strstr(fixture_request_end(r), "stream-name"));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(messages_come_in_a_chunk_before_the_status),
	    cmocka_unit_test(a_refusal_has_headers_alone),
	    cmocka_unit_test(a_store_error_has_a_name),
	    cmocka_unit_test(trailers_of_errors_are_not_sent_with_success),
	};

	return cmocka_run_group_tests(
	    tests, fixture_server_setup, fixture_server_teardown);
}
