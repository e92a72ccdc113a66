#include "config.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "fcgi/http/errors.h"
#include "fcgi/http/response.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "lib/array_size.h"
#include "lib/config/conf.h"

static unsigned char sent[] = "[1, 2";
static char url[] = "http://a";

/* The web server has said that this is all. */
static void
end(FCGX_Stream *in)
{
	in->isClosed = 1;
}

/* Its connection fails. */
static void
fail_reading(FCGX_Stream *in)
{
	in->isClosed = 1;
	in->FCGI_errno = ECONNRESET;
}

/* The status of a request whose body has n bytes, and then what comes. */
static int
status_of(const char *length, void (*then)(FCGX_Stream *))
{
	static char method[] = "REQUEST_METHOD=POST";
	char text[32];
	char *envp[] = {method, text, NULL};
	const struct conf conf = {.url = url};
	struct server server = {.conf = &conf};
	FCGX_Stream in = {.rdNext = sent,
	    .stopUnget = sent,
	    .stop = sent + sizeof(sent) - 1,
	    .wrNext = sent + sizeof(sent) - 1,
	    .isReader = 1,
	    .fillBuffProc = then};
	struct request *r = request_make(&server);
	bool is_read;
	int status;

	snprintf(text, sizeof(text), "CONTENT_LENGTH=%s", length);
	request_step(r, REQUEST_READING);
	r->fcgx.envp = envp;
	r->fcgx.in = &in;
	request_begin(r);
	http_begin(r);
	is_read = http_read_body(r, 100);
	http_report(r);
	status = r->http->status;
	assert_int_equal(is_read, status == 200);
	r->fcgx.envp = NULL;
	r->fcgx.in = NULL;
	request_free(&r);
	memcpy(sent, "[1, 2", sizeof(sent)); /* it was wiped */
	return status;
}

/* Not the client's fault, which would not repeat a 400. */
static void
a_body_that_does_not_come_is_not_too_short(void **state)
{
	(void)state;
	assert_int_equal(status_of("5", end), 200);
	assert_int_equal(status_of("9", end), 400);
	assert_int_equal(status_of("9", fail_reading), 503);
	assert_int_equal(status_of("101", end), 413);
}

/* The id of a request that was sent with one. */
static const char *
id_of(struct server *server, const char *sent_id)
{
	static char id[REQUEST_ID_SIZE], text[100];
	char *envp[] = {text, NULL};
	struct request *r = request_make(server);

	snprintf(text, sizeof(text), "HTTP_X_REQUEST_ID=%s", sent_id);
	request_step(r, REQUEST_READING);
	r->fcgx.envp = envp;
	request_begin(r);
	memcpy(id, r->id, sizeof(id));
	r->fcgx.envp = NULL;
	request_free(&r);
	return id;
}

static void
a_sane_id_is_taken_over(void **state)
{
	const struct conf conf = {.url = url};
	struct server server = {.conf = &conf, .next_id = 1};
	char longest[REQUEST_ID_SIZE];

	(void)state;
	assert_string_equal(id_of(&server, "Az09-._"), "Az09-._");
	memset(longest, 'x', sizeof(longest) - 1);
	longest[sizeof(longest) - 1] = '\0';
	assert_string_equal(id_of(&server, longest), longest);
	assert_int_equal(server.next_id, 1);
}

static void
any_other_is_replaced_by_one_of_its_own(void **state)
{
	static const char *const wrong[] = {
	    "", "a b", "a\nb", "\xc3\xa4", "a=b"};
	const struct conf conf = {.url = url};
	struct server server = {.conf = &conf, .next_id = 0xabc};
	char too_long[REQUEST_ID_SIZE + 1];
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(wrong); i++) {
		assert_int_equal(strlen(id_of(&server, wrong[i])), 16);
		assert_int_equal(server.next_id, 0xabc + i + 1);
	}
	memset(too_long, 'x', sizeof(too_long) - 1);
	too_long[sizeof(too_long) - 1] = '\0';
	server.next_id = 0x1f;
	assert_string_equal(id_of(&server, too_long), "000000000000001f");
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_body_that_does_not_come_is_not_too_short),
	    cmocka_unit_test(a_sane_id_is_taken_over),
	    cmocka_unit_test(any_other_is_replaced_by_one_of_its_own),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
