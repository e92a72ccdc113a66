#include "config.h"

#include <dirent.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "fcgi/server/fastcgi/connections.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/server/waiting/poll.h"
#include "fcgi/server/waiting/streaming.h"
#include "fcgi/server/waiting/suspension.h"
#include "fcgi/worker/route.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "store/process/store.h"
#include "tests/unit/fixtures/agent.h"
#include "tests/unit/fixtures/front.h"

#define MANY        4000
#define OTHER_FILES 64
#define LONG_MS     300000
#define PAGE        100
#define LARGE_BYTES 1000000 /* more than a socket has space for */

/* A worker whose requests all follow the stream s, to an event of type z. */
struct rig {
	struct node *node;
	struct conf conf;
	struct server server;
	int listen_fd;
	atomic_uint runs;
	size_t bytes; /* that are sent for an event */
	int unread_ms;
};

static struct rig *rig;

/* True: that was the last one. */
static bool
print_news(struct request *r)
{
	int64_t *next = r->context;
	struct stream_range range = {*next, *next + PAGE - 1};
	struct page *pg = page_new();
	const struct entry *e;
	bool is_last = false;
	size_t i;

	if (fixture_read(&rig->node->f, "s", range, pg) == ERR_OK)
		for (i = 0; i < page_count(pg); i++) {
			e = page_entry(pg, i);
			buf_add_char(&r->reply.body, '<');
			buf_add_int(&r->reply.body, e->event.number);
			buf_add_char(&r->reply.body, '>');
			for (size_t n = 0; n < rig->bytes; n++)
				buf_add_char(&r->reply.body, '.');
			*next = e->event.number + 1;
			is_last = is_last || slice_is(e->event.type, "z");
		}
	page_free(&pg);
	return is_last;
}

static void
follow(struct request *r)
{
	bool is_last;

	atomic_fetch_add(&rig->runs, 1);
	r->answering_ms = rig->unread_ms;
	if (r->context == NULL) {
		r->context = xcalloc(1, sizeof(int64_t)); /* the next event */
		r->free_context = free;
	}
	poll_look(r, slice_str("s"));
	is_last = print_news(r);
	reply_header(&r->reply, "X-Once", "said");
	streaming_send(r);
	if (is_last || !suspension_may_wait(r))
		return;
	r->wait.deadline = clock_mono_ms() + LONG_MS;
	request_step(r, REQUEST_WAITING);
}

static void
serve(struct request *r)
{
	route_begin(r);
	follow(r);
	if (r->state == REQUEST_RUNNING)
		route_end(r);
}

/* As a thread of a worker: what the web server sends at its other end. */
static void
receive(struct rig *h, int fd)
{
	struct request *r = request_make(&h->server);

	assert_true(request_receive(
	    r, (struct connection){.fd = fd}, FIXTURE_PATIENCE_MS));
	route_begin(r);
	assert_true(suspension_take_slot(r, WAIT_POLL));
	follow(r);
	if (r->state == REQUEST_RUNNING)
		route_end(r);
	if (r->state == REQUEST_WAITING)
		suspension_add(r);
	else
		request_free(&r);
}

static struct front
connect_front(struct rig *h)
{
	int ends[2];
	struct front f = {0};

	assert_int_equal(
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
	f.fd = ends[0];
	front_request(&f, "/s");
	receive(h, ends[1]);
	return f;
}

static void
open_rig(struct rig *h, struct node *n)
{
	static char url[] = "http://127.0.0.1";
	const struct sockaddr any = {.sa_family = AF_UNIX};
	const struct suspension_rules rules[WAIT_KINDS] = {
	    [WAIT_POLL] = {serve, 2, MANY, .gauge = TALLY_WAITING},
	    [WAIT_APPEND] = {serve, 1, .gauge = TALLY_GAUGES},
	    [WAIT_LIVE] = {serve, 1, .gauge = TALLY_GAUGES},
	};

	*h = (struct rig){.node = n,
	    .conf = {.threads = 2, .url = url, .stall_seconds = LONG_MS / 1000},
	    .server = {.conf = &h->conf, .store = n->f.store},
	    .listen_fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0),
	    .unread_ms = LONG_MS};
	rig = h;
	h->server.output_budget =
	    output_budget_new(LARGE_BYTES, store_wakeup(n->f.store));
	/* An address of the system's choice, that nobody knows. */
	assert_int_equal(bind(h->listen_fd, &any, sizeof(any.sa_family)), 0);
	assert_int_equal(listen(h->listen_fd, 1), 0);
	assert_int_equal(
	    connections_new(&h->server.connections, h->listen_fd, MANY),
	    ERR_OK);
	assert_int_equal(
	    store_await(n->f.store, store_deadline(n->f.store)), ERR_OK);
	assert_int_equal(
	    suspension_new(&h->server.suspension, &h->server, rules), ERR_OK);
}

static void
close_rig(struct rig *h)
{
	atomic_store(&h->server.stopping, true);
	suspension_free(&h->server.suspension);
	assert_int_equal(output_budget_used(h->server.output_budget), 0);
	output_budget_free(&h->server.output_budget);
	connections_free(&h->server.connections);
	close(h->listen_fd);
}

static void
post(struct rig *h, const char *type)
{
	struct event e = {.type = slice_str(type)};

	guid_random(&e.id);
	assert_int_equal(fixture_put(&h->node->f, "s", &e).outcome, ERR_OK);
}

static void
a_reply_begins_continues_and_ends(void **state)
{
	struct rig h;
	struct front f;
	int fd;

	open_rig(&h, *state);
	f = connect_front(&h);
	assert_true(front_expect(&f, "X-Once: said\r\n"));
	assert_true(front_expect(&f, "\r\n\r\n"));
	assert_null(memmem(f.response.p, f.response.n, "Content-Length: ", 16));
	post(&h, "a");
	assert_true(front_expect(&f, "\r\n\r\n<0>"));
	post(&h, "a");
	assert_true(front_expect(&f, "\r\n\r\n<0><1>"));
	post(&h, "z");
	assert_true(front_expect_end(&f));
	assert_true(front_expect(&f, "\r\n\r\n<0><1><2>"));

	/* The next request comes over the same connection. */
	front_request(&f, "/s");
	while ((fd = connections_take(h.server.connections, 10).fd) < 0)
		continue;
	receive(&h, fd);
	assert_true(front_expect_end(&f));
	assert_true(front_expect(&f, "\r\n\r\n<0><1><2>"));
	close_rig(&h);
	front_fini(&f);
}

/* As many connections as there may be; each has two ends here. */
static unsigned int
count_many(void)
{
	struct rlimit files;

	assert_int_equal(getrlimit(RLIMIT_NOFILE, &files), 0);
	files.rlim_cur = files.rlim_max;
	setrlimit(RLIMIT_NOFILE, &files);
	if (files.rlim_max >= 2 * MANY + OTHER_FILES)
		return MANY;
	return (unsigned int)(files.rlim_max - OTHER_FILES) / 2;
}

static unsigned int
count_threads(void)
{
	DIR *d = opendir("/proc/self/task");
	unsigned int n = 0;

	assert_non_null(d);
	while (readdir(d) != NULL)
		n++;
	closedir(d);
	return n;
}

static void
thousands_are_open_with_the_threads_of_one(void **state)
{
	unsigned int i, n = count_many(), threads;
	struct front *fronts = xcalloc(n, sizeof(*fronts));
	struct rig h;

	open_rig(&h, *state);
	threads = count_threads();
	for (i = 0; i < n; i++)
		fronts[i] = connect_front(&h);
	assert_int_equal(count_threads(), threads);
	post(&h, "a");
	for (i = 0; i < n; i++)
		assert_true(front_expect(&fronts[i], "\r\n\r\n<0>"));
	post(&h, "z");
	for (i = 0; i < n; i++)
		assert_true(front_expect_end(&fronts[i]));
	for (i = 0; i < n; i++) {
		assert_true(front_expect(&fronts[i], "\r\n\r\n<0><1>"));
		front_fini(&fronts[i]);
	}
	free(fronts);
	close_rig(&h);
}

static unsigned int
count_waiting(struct rig *h)
{
	struct tally_living living;

	tally_look(store_tally(h->server.store), &living);
	return (unsigned int)living.gauges[TALLY_WAITING];
}

/* Until a client has not read what it was sent. */
static void
await_unread(struct rig *h)
{
	int64_t deadline = clock_mono_ms() + FIXTURE_PATIENCE_MS;

	while (output_budget_used(h->server.output_budget) == 0 &&
	       clock_mono_ms() < deadline)
		clock_sleep_ms(1);
	assert_true(output_budget_used(h->server.output_budget) > 0);
}

/* One piece is kept for it, whatever else is written. */
static void
who_reads_slowly_gets_all_and_nothing_is_made_meanwhile(void **state)
{
	struct rig h;
	struct front f;

	open_rig(&h, *state);
	h.bytes = LARGE_BYTES;
	f = connect_front(&h);
	post(&h, "a");
	await_unread(&h);
	post(&h, "a");
	post(&h, "z");
	assert_int_equal(atomic_load(&h.runs), 2);
	assert_true(front_expect(&f, "<0>"));
	assert_true(front_expect_end(&f));
	assert_true(front_expect(&f, "<1>") && front_expect(&f, "<2>"));
	assert_true(f.response.n > 3 * LARGE_BYTES);
	close_rig(&h);
	front_fini(&f);
}

static void
a_client_that_reads_nothing_is_dropped(void **state)
{
	struct rig h;
	struct front f;

	open_rig(&h, *state);
	h.bytes = LARGE_BYTES;
	h.unread_ms = 1;
	f = connect_front(&h);
	post(&h, "a");
	while (count_waiting(&h) > 0)
		clock_sleep_ms(1);
	assert_false(front_expect_end(&f));
	assert_true(f.response.n < LARGE_BYTES);
	close_rig(&h);
	front_fini(&f);
}

static void
a_piece_beyond_the_whole_budget_is_sent_too(void **state)
{
	struct rig h;
	struct front f;

	open_rig(&h, *state);
	h.bytes = 3 * LARGE_BYTES;
	f = connect_front(&h);
	post(&h, "z");
	await_unread(&h);
	assert_true(front_expect_end(&f));
	assert_true(f.response.n > 3 * LARGE_BYTES);
	close_rig(&h);
	front_fini(&f);
}

static void
a_client_that_has_gone_is_noticed_though_nothing_is_sent(void **state)
{
	struct rig h;
	struct front f;

	open_rig(&h, *state);
	f = connect_front(&h);
	assert_int_equal(count_waiting(&h), 1);
	front_fini(&f);
	while (count_waiting(&h) > 0)
		clock_sleep_ms(1);
	assert_int_equal(atomic_load(&h.runs), 1);
	close_rig(&h);
}

/* It may still read. */
static void
a_half_close_ends_the_reply(void **state)
{
	struct rig h;
	struct front f;

	open_rig(&h, *state);
	f = connect_front(&h);
	shutdown(f.fd, SHUT_WR);
	assert_true(front_expect_end(&f));
	assert_int_equal(atomic_load(&h.runs), 2);
	close_rig(&h);
	front_fini(&f);
}

static void
at_a_stop_all_end_and_nobody_is_waited_for(void **state)
{
	struct rig h;
	struct front reads, sleeps;

	open_rig(&h, *state);
	h.bytes = LARGE_BYTES;
	sleeps = connect_front(&h);
	post(&h, "a");
	await_unread(&h);
	h.bytes = 0;
	reads = connect_front(&h);
	close_rig(&h);
	assert_true(front_expect_end(&reads));
	assert_false(front_expect_end(&sleeps));
	front_fini(&reads);
	front_fini(&sleeps);
}

#define WITH_AGENT(test) \
	cmocka_unit_test_setup_teardown(test, node_setup_open, node_teardown)

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    WITH_AGENT(a_reply_begins_continues_and_ends),
	    WITH_AGENT(thousands_are_open_with_the_threads_of_one),
	    WITH_AGENT(who_reads_slowly_gets_all_and_nothing_is_made_meanwhile),
	    WITH_AGENT(a_client_that_reads_nothing_is_dropped),
	    WITH_AGENT(a_piece_beyond_the_whole_budget_is_sent_too),
	    WITH_AGENT(
		a_client_that_has_gone_is_noticed_though_nothing_is_sent),
	    WITH_AGENT(a_half_close_ends_the_reply),
	    WITH_AGENT(at_a_stop_all_end_and_nobody_is_waited_for),
	};

	FCGX_Init();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
