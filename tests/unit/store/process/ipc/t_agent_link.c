/* A worker's requests to its agent, which a thread of the test plays. */
#include "config.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/files/data_folder.h"
#include "lib/net/unix_socket.h"
#include "store/process/ipc/agent_link.h"
#include "store/process/ipc/channel.h"
#include "store/process/ipc/control.h"
#include "tests/unit/fixtures/store.h"

#define TIME_LIMIT 60 /* seconds for a test, which else hangs */
#define HANG_UP    ((enum frame_kind)0)

struct agent {
	struct fixture f;
	struct agent_link *link;
	int listener;
	struct channel channel;
	unsigned int connections;
	pthread_t thread;

	/* For the next request. */
	enum frame_kind kind; /* of the reply */
	enum err outcome;     /* of a proposal */
	bool is_garbled;
};

/* It commits "rows" behind the tables' entry, and echoes what is forwarded. */
static void *
serve_request(void *arg)
{
	struct agent *a = arg;
	struct buf reply = {0};
	struct txn_proposal p;
	struct frame f;

	if (a->channel.fd < 0) {
		a->channel.fd = accept4(a->listener, NULL, NULL, SOCK_NONBLOCK);
		a->channel.max_bytes = 100;
		a->connections++;
	}
	if (channel_receive(&a->channel, &f, CHANNEL_NO_DEADLINE) != ERR_OK ||
	    a->kind == HANG_UP) {
		channel_close(&a->channel);
		return NULL;
	}
	if (f.kind == FRAME_PROPOSE && agent_link_read_proposal(&p, f.bytes) &&
	    slice_is(p.rows, "rows") && !a->is_garbled) {
		p.entry = (struct log_point){p.entry.index + 1, 7, 0};
		agent_link_add_outcome(&reply, &p, a->outcome);
	} else {
		buf_add_slice(&reply, f.bytes);
	}
	channel_send(&a->channel, (struct frame){a->kind, buf_slice(&reply)},
	    CHANNEL_NO_DEADLINE);
	buf_fini(&reply);
	return NULL;
}

static enum err
propose(struct agent *a, struct log_point *entry)
{
	struct txn_proposal p = {
	    .rows = slice_str("rows"), .entry = {41, 6, 0}};
	enum err e;

	assert_int_equal(pthread_create(&a->thread, NULL, serve_request, a), 0);
	e = agent_link_propose(a->link, &p);
	pthread_join(a->thread, NULL);
	if (entry != NULL)
		*entry = p.entry;
	return e;
}

static enum err
forward(struct agent *a)
{
	struct buf reply = {0};
	enum err e;

	assert_int_equal(pthread_create(&a->thread, NULL, serve_request, a), 0);
	e = agent_link_forward(a->link, slice_str("request"), &reply);
	pthread_join(a->thread, NULL);
	assert_true(e != ERR_OK || slice_is(buf_slice(&reply), "request"));
	buf_fini(&reply);
	return e;
}

static int
setup(void **state)
{
	struct agent *a = xcalloc(1, sizeof(*a));

	alarm(TIME_LIMIT);
	fixture_make_dir(&a->f);
	a->link = agent_link_new(a->f.dir);
	a->listener = unix_socket_listen(a->f.dir, DATA_CLUSTER_SOCKET, 0);
	a->channel.fd = -1;
	a->kind = FRAME_REPLY;
	*state = a;
	return a->listener >= 0 ? 0 : -1;
}

static int
teardown(void **state)
{
	struct agent *a = *state;

	agent_link_free(&a->link);
	channel_close(&a->channel);
	if (a->listener >= 0)
		close(a->listener);
	fixture_remove_dir(&a->f);
	free(a);
	return 0;
}

#define AGENT_TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

static void
a_proposal_gets_its_entry(void **state)
{
	struct log_point entry;

	assert_int_equal(propose(*state, &entry), ERR_OK);
	assert_int_equal(entry.index, 42);
	assert_int_equal(entry.term, 7);
}

static void
a_proposals_errors_arrive_and_any_other_is_doubt(void **state)
{
	static const enum err known[] = {
	    ERR_NOT_MASTER, ERR_DEADLOCK, ERR_NOT_ACKED};
	struct agent *a = *state;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(known); i++) {
		a->outcome = known[i];
		assert_int_equal(propose(a, NULL), known[i]);
	}
	a->outcome = ERR_IO;
	assert_int_equal(propose(a, NULL), ERR_NOT_ACKED);
	a->outcome = ERR_OK;
	a->is_garbled = true;
	assert_int_equal(propose(a, NULL), ERR_NOT_ACKED);
}

static void
the_kind_of_reply_says_whether_it_was_carried_out(void **state)
{
	struct agent *a = *state;

	assert_int_equal(forward(a), ERR_OK);
	a->kind = FRAME_REFUSED;
	assert_int_equal(forward(a), ERR_NO_MASTER);
	a->kind = FRAME_UNKNOWN;
	assert_int_equal(forward(a), ERR_NOT_ACKED);
}

static void
an_agent_that_hangs_up_leaves_the_request_in_doubt(void **state)
{
	struct agent *a = *state;

	a->kind = HANG_UP;
	assert_int_equal(propose(a, NULL), ERR_NOT_ACKED);
	assert_int_equal(forward(a), ERR_NOT_ACKED);
}

static void
without_an_agent_nothing_is_written(void **state)
{
	struct txn_proposal p = {.rows = slice_str("rows")};
	struct agent *a = *state;
	struct buf reply = {0};

	close(a->listener);
	a->listener = -1;
	assert_int_equal(agent_link_propose(a->link, &p), ERR_NOT_MASTER);
	assert_int_equal(
	    agent_link_forward(a->link, p.rows, &reply), ERR_NO_MASTER);
}

static void
a_connection_is_used_until_its_agent_exits(void **state)
{
	struct agent *a = *state;

	assert_int_equal(forward(a), ERR_OK);
	assert_int_equal(propose(a, NULL), ERR_OK);
	assert_int_equal(a->connections, 1);
	channel_close(&a->channel);
	assert_int_equal(propose(a, NULL), ERR_OK);
	assert_int_equal(a->connections, 2);
}

static void
a_proposal_needs_a_whole_head_and_a_known_step(void **state)
{
	char head[33] = {TXN_STEP_CONFIRM + 1};
	struct txn_proposal p;

	(void)state;
	assert_false(
	    agent_link_read_proposal(&p, slice(head, sizeof(head) - 1)));
	assert_true(agent_link_read_proposal(&p, slice(head, sizeof(head))));
	assert_int_equal(p.rows.n, 0);
	head[0]++;
	assert_false(agent_link_read_proposal(&p, slice(head, sizeof(head))));
	head[0] = 0;
	assert_false(agent_link_read_proposal(&p, slice(head, sizeof(head))));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    AGENT_TEST(a_proposal_gets_its_entry),
	    AGENT_TEST(a_proposals_errors_arrive_and_any_other_is_doubt),
	    AGENT_TEST(the_kind_of_reply_says_whether_it_was_carried_out),
	    AGENT_TEST(an_agent_that_hangs_up_leaves_the_request_in_doubt),
	    AGENT_TEST(without_an_agent_nothing_is_written),
	    AGENT_TEST(a_connection_is_used_until_its_agent_exits),
	    cmocka_unit_test(a_proposal_needs_a_whole_head_and_a_known_step),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
