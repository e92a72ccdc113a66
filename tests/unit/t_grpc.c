/* A reply as gRPC clients get it. */
#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fcgi/grpc/errors.h"
#include "fcgi/server/reply.h"

struct printed {
	struct reply reply;
	struct buf out, all;
};

static int
set_up(void **state)
{
	static struct printed p;

	p = (struct printed){.out = {0}};
	reply_reset(&p.reply);
	p.reply.is_grpc = true;
	*state = &p;
	return 0;
}

static int
tear_down(void **state)
{
	struct printed *p = *state;

	reply_fini(&p->reply);
	buf_fini(&p->out);
	buf_fini(&p->all);
	return 0;
}

/* All that is sent, as one text. */
static const char *
print_all(struct printed *p)
{
	struct answer a = reply_print(&p->reply, &p->out);

	buf_add_slice(&p->all, a.head);
	buf_add_slice(&p->all, a.body);
	buf_add_slice(&p->all, a.tail);
	buf_add_char(&p->all, '\0');
	return p->all.p;
}

static void
messages_come_in_a_chunk_before_the_status(void **state)
{
	struct printed *p = *state;

	buf_add_str(&p->reply.body, "0123456789abcdef");
	assert_string_equal(print_all(p),
	    "Status: 200 OK\r\nContent-Type: application/grpc\r\n"
	    "Transfer-Encoding: chunked\r\n\r\n"
	    "10\r\n0123456789abcdef\r\n0\r\ngrpc-status: 0\r\n\r\n");
}

static void
a_refusal_has_headers_alone(void **state)
{
	struct printed *p = *state;

	reply_refuse_why(&p->reply, 400, "Bad Request", "50 % of \xc3\xbc.");
	assert_string_equal(print_all(p),
	    "Status: 200 OK\r\nContent-Type: application/grpc\r\n"
	    "grpc-status: 3\r\n"
	    "grpc-message: 50 %25 of %C3%BC.\r\n\r\n");
}

static void
what_the_store_said_has_a_name(void **state)
{
	struct printed *p = *state;

	grpc_trailer(&p->reply, "stream-name", slice_str("a\r\nb"));
	reply_error(&p->reply, ERR_DELETED);
	print_all(p);
	assert_non_null(strstr(p->all.p, "grpc-status: 9\r\n"));
	assert_non_null(strstr(p->all.p, "exception: stream-deleted\r\n"));
	assert_non_null(strstr(p->all.p, "stream-name: a%0D%0Ab\r\n"));
}

static void
trailers_of_errors_are_not_told_with_success(void **state)
{
	struct printed *p = *state;

	grpc_trailer(&p->reply, "stream-name", slice_str("a"));
	buf_add_str(&p->reply.body, "m");
	assert_null(strstr(print_all(p), "stream-name"));
}

int
main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
	const struct CMUnitTest tests[] = {
	    TEST(messages_come_in_a_chunk_before_the_status),
	    TEST(a_refusal_has_headers_alone),
	    TEST(what_the_store_said_has_a_name),
	    TEST(trailers_of_errors_are_not_told_with_success),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
