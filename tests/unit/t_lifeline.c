/* What a replica takes for the death of the master's agent, and what not. */
#include "config.h"

#include <netinet/in.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "cluster-agent/lifeline.h"
#include "store/base/alloc.h"
#include "tests/unit/fixture_child.h"

#define PATIENCE_MS 30000

/* A replica, and a master in another process that holds a line to it. */
struct pair {
	struct conf_node node;
	int listener;
	int accepted; /* the library's descriptor */
	struct pulse_end told;
	struct lifeline watched;
	struct child master;
};

/* Tells its end, as in a pulse, each time it is told to.  'r': reset first. */
static int
be_master(struct child *self, void *arg)
{
	const struct sockaddr nowhere = {.sa_family = AF_UNSPEC};
	const struct pair *p = arg;
	struct lifeline held = {0};
	int word;

	while ((word = child_hear(self)) >= 0) {
		if (word == 'r' &&
		    connect(held.fd, &nowhere, sizeof(nowhere)) != 0)
			return 1;
		lifeline_hold(&held, &p->node);
		if (write(self->to, &held.master, sizeof(held.master)) < 0)
			return 1;
	}
	return 0;
}

static void
hear_pulse(struct pair *p, char word)
{
	child_say(&p->master, word);
	assert_int_equal(
	    read(p->master.from, &p->told, sizeof(p->told)), sizeof(p->told));
	assert_int_not_equal(p->told.port, 0);
}

/* Until a FIN or a reset has come. */
static void
await_end(int fd)
{
	struct pollfd end = {.fd = fd, .events = POLLRDHUP};

	assert_int_equal(poll(&end, 1, PATIENCE_MS), 1);
}

static int
pair_make(void **state)
{
	struct sockaddr_in a = {
	    .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	struct pair *p = xcalloc(1, sizeof(*p));
	socklen_t n = sizeof(a);

	p->listener = socket(AF_INET, SOCK_STREAM, 0);
	assert_int_equal(bind(p->listener, (struct sockaddr *)&a, n), 0);
	assert_int_equal(listen(p->listener, 4), 0);
	assert_int_equal(
	    getsockname(p->listener, (struct sockaddr *)&a, &n), 0);
	p->node =
	    (struct conf_node){.host = "127.0.0.1", .port = ntohs(a.sin_port)};
	p->master = child_start(be_master, p);
	hear_pulse(p, 'p');
	p->accepted = accept(p->listener, NULL, NULL);
	assert_true(p->accepted >= 0);
	*state = p;
	return 0;
}

static int
pair_free(void **state)
{
	struct pair *p = *state;

	lifeline_watch(&p->watched, &(struct pulse_end){.port = 0}, 0);
	close(p->accepted);
	close(p->listener);
	free(p);
	return 0;
}

static void
a_master_that_is_killed_is_known_to_be_dead_once(void **state)
{
	struct pair *p = *state;

	lifeline_watch(&p->watched, &p->told, p->node.port);
	assert_false(lifeline_has_ended(&p->watched));
	child_kill(&p->master);
	await_end(p->accepted);
	close(p->accepted); /* as the library does */
	p->accepted = -1;
	assert_true(lifeline_has_ended(&p->watched));
	assert_false(lifeline_has_ended(&p->watched));
}

static void
a_line_that_stands_is_kept(void **state)
{
	struct pair *p = *state;
	uint16_t first = p->told.port;

	hear_pulse(p, 'p');
	assert_int_equal(p->told.port, first);
	child_kill(&p->master);
}

static void
a_reset_is_no_death_and_the_line_is_opened_again(void **state)
{
	struct pair *p = *state;

	lifeline_watch(&p->watched, &p->told, p->node.port);
	hear_pulse(p, 'r');
	await_end(p->accepted);
	assert_false(lifeline_has_ended(&p->watched));
	close(p->accepted);
	p->accepted = accept(p->listener, NULL, NULL);
	lifeline_watch(&p->watched, &(struct pulse_end){.port = 0}, 0);
	lifeline_watch(&p->watched, &p->told, p->node.port);
	child_kill(&p->master);
	await_end(p->accepted);
	assert_true(lifeline_has_ended(&p->watched));
}

/* Behind a proxy the master's end is not the one that the replica sees. */
static void
the_end_of_another_connection_is_no_death(void **state)
{
	struct pair *p = *state;
	struct lifeline by_address = {0}, by_port = {0};
	struct pulse_end address = p->told, port = p->told;

	address.address[3]++;
	port.port ^= 1;
	lifeline_watch(&by_address, &address, p->node.port);
	lifeline_watch(&by_port, &port, p->node.port);
	lifeline_watch(&p->watched, &p->told, p->node.port ^ 1);
	child_kill(&p->master);
	await_end(p->accepted);
	assert_false(lifeline_has_ended(&by_address));
	assert_false(lifeline_has_ended(&by_port));
	assert_false(lifeline_has_ended(&p->watched));
}

#define PAIR_TEST(f) cmocka_unit_test_setup_teardown(f, pair_make, pair_free)

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    PAIR_TEST(a_master_that_is_killed_is_known_to_be_dead_once),
	    PAIR_TEST(a_line_that_stands_is_kept),
	    PAIR_TEST(a_reset_is_no_death_and_the_line_is_opened_again),
	    PAIR_TEST(the_end_of_another_connection_is_no_death),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
