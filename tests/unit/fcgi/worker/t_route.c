#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fcgi/http/response.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/worker/route.h"
#include "lib/config/conf.h"

/* Not 400: there was nothing wrong with the request. */
static void
without_memory_for_the_path_the_server_is_too_busy(void **state)
{
	char method[] = "REQUEST_METHOD=GET", uri[] = "REQUEST_URI=/streams/a",
	     url[] = "http://127.0.0.1:2113";
	char *envp[] = {method, uri, NULL};
	const struct conf conf = {.url = url};
	struct server server = {.conf = &conf};
	struct request *r = request_make(&server);
	struct route to;

	(void)state;
	request_step(r, REQUEST_READING);
	r->fcgx.envp = envp;
	r->room.limit = 1;
	to = route_begin(r);
	route_request(r, &to);
	r->protocol->finish(r);
	assert_int_equal(r->http->status, 503);
	r->fcgx.envp = NULL;
	request_free(&r);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(
		without_memory_for_the_path_the_server_is_too_busy),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
