#include "config.h"

#include <sys/socket.h>

#include "fcgi/server/fastcgi/connections.h"
#include "fcgi/server/refusals.h"
#include "fcgi/server/server.h"
#include "fcgi/worker/route.h"
#include "lib/config/conf.h"
#include "store/process/store.h"
#include "tests/unit/fixture_agent.h"
#include "tests/unit/fixture_front.h"
#include "tests/unit/fixture_request.h"

static struct fixture folder;
static struct server server;
static struct request *request;
static struct front front;

int
fixture_server_setup(void **state)
{
	static char url[] = "http://127.0.0.1:2113";
	static struct conf conf = {
	    .data = folder.dir, .url = url, .max_input_mb = 768};
	struct store_options o = {.program = "test", .conf = &conf};

	(void)state;
	FCGX_Init();
	fixture_make_dir(&folder);
	server.conf = &conf;
	server.refusals = refusals_new();
	assert_int_equal(store_open(&server.store, &o), ERR_OK);
	return 0;
}

static void
forget_request(void)
{
	if (request == NULL)
		return;
	front_fini(&front);
	request_free(&request);
}

int
fixture_server_teardown(void **state)
{
	(void)state;
	forget_request();
	refusals_free(&server.refusals);
	store_close(&server.store);
	fixture_remove_dir(&folder);
	return 0;
}

struct request *
fixture_request_begin(const struct protocol *protocol)
{
	int ends[2];

	forget_request();
	assert_int_equal(
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
	front = (struct front){.fd = ends[0]};
	front_ask(&front, "/s");
	request = request_make(&server);
	assert_true(request_receive(
	    request, (struct connection){.fd = ends[1]}, FIXTURE_PATIENCE_MS));
	request->fcgx.keepConnection = false; /* the server has no pool */
	route_begin(request);
	request->protocol = protocol;
	return request;
}

const char *
fixture_request_end(struct request *r)
{
	route_end(r);
	assert_true(front_hears_end(&front));
	buf_add_char(&front.said, '\0');
	return front.said.p;
}
