/* What is done to the library's connections, and to its waiting. */
#include "config.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "store/bdb/sockets.h"

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

/* A sockets_work_f: counts how often it finds the mutex unlocked. */
static void
count_unlocked(void *arg)
{
	if (pthread_mutex_trylock(&mutex) != 0)
		return;
	++*(int *)arg;
	pthread_mutex_unlock(&mutex);
}

/* Until a time that has passed. */
static int
wait_once(void)
{
	static pthread_cond_t cond = PTHREAD_COND_INITIALIZER;
	int r;

	pthread_mutex_lock(&mutex);
	r = pthread_cond_timedwait(&cond, &mutex, &(struct timespec){1, 0});
	assert_int_equal(pthread_mutex_trylock(&mutex), EBUSY);
	pthread_mutex_unlock(&mutex);
	return r;
}

#ifdef SOCKETS_USES_WAITS
static void
work_takes_the_place_of_one_wait(void **state)
{
	int n = 0;

	(void)state;
	sockets_use_next_wait(count_unlocked, &n);
	assert_int_equal(wait_once(), 0);
	assert_int_equal(n, 1);
	assert_int_equal(wait_once(), ETIMEDOUT);
	assert_int_equal(n, 1);
}
#endif

static void
work_can_be_cancelled(void **state)
{
	int n = 0;

	(void)state;
	sockets_use_next_wait(count_unlocked, &n);
	sockets_use_next_wait(NULL, NULL);
	assert_int_equal(wait_once(), ETIMEDOUT);
	assert_int_equal(n, 0);
}

/* A node at 127.0.0.n, and a connection to it.  Port 0 is chosen, and set. */
struct node {
	int listener, line;
};

static struct node
reach_node(uint32_t n, uint16_t *port)
{
	struct sockaddr_in a = {.sin_family = AF_INET,
	    .sin_port = htons(*port),
	    .sin_addr.s_addr = htonl(INADDR_LOOPBACK - 1 + n)};
	struct node node = {
	    socket(AF_INET, SOCK_STREAM, 0), socket(AF_INET, SOCK_STREAM, 0)};
	struct sockaddr *any = (struct sockaddr *)&a;
	socklen_t size = sizeof(a);

	assert_int_equal(bind(node.listener, any, size), 0);
	assert_int_equal(listen(node.listener, 1), 0);
	assert_int_equal(getsockname(node.listener, any, &size), 0);
	assert_int_equal(connect(node.line, any, size), 0);
	*port = ntohs(a.sin_port);
	return node;
}

static bool
is_hung_up(struct node node)
{
	return poll(&(struct pollfd){node.line, POLLRDHUP, 0}, 1, 0) == 1;
}

static void
an_address_picks_one_node_and_a_name_all(void **state)
{
	uint16_t port = 0;
	struct node one = reach_node(77, &port), other = reach_node(78, &port);

	(void)state;
	sockets_hang_up(port, "127.0.0.77");
	assert_true(is_hung_up(one));
	assert_false(is_hung_up(other));
	sockets_hang_up(port, "localhost");
	assert_true(is_hung_up(other));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
#ifdef SOCKETS_USES_WAITS
	    cmocka_unit_test(work_takes_the_place_of_one_wait),
#endif
	    cmocka_unit_test(work_can_be_cancelled),
	    cmocka_unit_test(an_address_picks_one_node_and_a_name_all),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
