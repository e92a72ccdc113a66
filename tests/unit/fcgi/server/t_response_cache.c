#include "config.h"

#include <stdio.h>

#include "fcgi/auth/auth.h"
#include "fcgi/http/response.h"
#include "fcgi/server/request.h"
#include "fcgi/server/response_cache.h"
#include "fcgi/server/server.h"
#include "fcgi/worker/route.h"
#include "lib/config/conf.h"
#include "store/process/stats/tally.h"
#include "store/process/store.h"
#include "tests/unit/fixtures/agent.h"

/* It is kept when it was asked for twice, and given from then on. */
#define TIMES 4

struct context {
	struct conf conf;
	struct server server;
	struct buf head; /* by the last answer: its headers */
};

/* What route_request() does comes between the two headers. */
static void
send_request(struct context *a, int who)
{
	static char method[] = "REQUEST_METHOD=GET",
		    uri[] = "REQUEST_URI=/streams/s",
		    accept[] = "HTTP_ACCEPT=application/atom+xml";
	char *envp[] = {method, uri, accept, NULL};
	struct request *r = request_make(&a->server);
	struct route to;

	r->fcgx.envp = envp;
	request_step(r, REQUEST_READING);
	to = route_begin(r);
	reply_own_header(&r->reply, "X-Before", "%d", who);
	route_request(r, &to);
	reply_own_header(&r->reply, "X-After", "%d", who);
	r->protocol->finish(r);
	assert_int_equal(r->http->status, 200);
	buf_reset(&a->head);
	buf_add_slice(&a->head, r->protocol->print(r).head);
	r->fcgx.envp = NULL;
	request_free(&r);
}

static uint64_t
count_repeated(struct context *a)
{
	struct tally_sums sums;

	tally_sum(store_tally(a->server.store), &sums);
	return sums.counts[TALLY_REPEATED];
}

static unsigned int
count_in(const struct buf *b, const char *text)
{
	struct slice rest = buf_slice(b);
	unsigned int n = 0;
	const char *found;

	while ((found = memmem(rest.p, rest.n, text, strlen(text))) != NULL) {
		rest = slice_from(rest, (size_t)(found - rest.p) + 1);
		n++;
	}
	return n;
}

static void
a_response_is_not_reused_for_other_callers(void **state)
{
	static char url[] = "http://127.0.0.1";
	struct node *node = *state;
	struct context a = {.conf = {.url = url, .password_cost = 1}};
	char own[32];
	int i;

	a.server = (struct server){.conf = &a.conf,
	    .store = node->f.store,
	    .auth = auth_new(&a.conf),
	    .responses = response_cache_new()};
	assert_int_equal(
	    fixture_post(&node->f, "s", EXPECT_ANY, "a").outcome, ERR_OK);
	for (i = 0; i < TIMES; i++) {
		send_request(&a, i);
		snprintf(own, sizeof(own), "X-Before: %d\r\n", i);
		assert_int_equal(count_in(&a.head, own), 1);
		snprintf(own, sizeof(own), "X-After: %d\r\n", i);
		assert_int_equal(count_in(&a.head, own), 1);
		assert_int_equal(count_in(&a.head, "X-Before"), 1);
		assert_int_equal(count_in(&a.head, "X-After"), 1);
		assert_int_equal(count_in(&a.head, "\r\nETag: "), 1);
	}
	assert_true(count_repeated(&a) > 0);
	buf_fini(&a.head);
	auth_free(&a.server.auth);
	response_cache_free(&a.server.responses);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(
		a_response_is_not_reused_for_other_callers, node_setup_open,
		node_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
