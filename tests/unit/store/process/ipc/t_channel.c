/* Frames over a pair of sockets. */
#include "config.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/clock.h"
#include "store/process/ipc/channel.h"
#include "tests/unit/fixtures/store.h"

#define TIMEOUT_MS  20000
#define MOMENT_MS   5 /* for what is never to happen */
#define LARGE_BYTES ((size_t)4 << 20)

struct pair {
	struct channel near, far;
	char *large;
	enum err sent;
};

static int
setup(void **state)
{
	struct pair *p = xcalloc(1, sizeof(*p));
	int fds[2];
	size_t i;

	assert_int_equal(
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
	p->near = (struct channel){.fd = fds[0], .max_bytes = LARGE_BYTES};
	p->far = (struct channel){.fd = fds[1]};
	p->large = xmalloc(LARGE_BYTES);
	for (i = 0; i < LARGE_BYTES; i++)
		p->large[i] = (char)(i % 127);
	*state = p;
	return 0;
}

static int
teardown(void **state)
{
	struct pair *p = *state;

	channel_close(&p->near);
	channel_close(&p->far);
	free(p->large);
	free(p);
	return 0;
}

#define PAIR_TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

static int64_t
in_ms(int64_t ms)
{
	return clock_mono_ms() + ms;
}

static void
write_raw(struct pair *p, const char *bytes, size_t n)
{
	assert_int_equal(
	    channel_write(&p->far, slice(bytes, n), in_ms(TIMEOUT_MS)), ERR_OK);
}

static void
expect_frame(struct pair *p, enum frame_kind kind, struct slice bytes)
{
	struct frame f;

	assert_int_equal(
	    channel_receive(&p->near, &f, in_ms(TIMEOUT_MS)), ERR_OK);
	assert_int_equal(f.kind, kind);
	assert_true(slice_eq(f.bytes, bytes));
}

static void
frames_arrive_one_by_one(void **state)
{
	const struct frame frames[] = {{FRAME_HELLO, slice_str("one")},
	    {FRAME_REPLY, slice_str("")}, {FRAME_RAFT, slice_str("three")}};
	struct pair *p = *state;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(frames); i++)
		assert_int_equal(
		    channel_send(&p->far, frames[i], in_ms(TIMEOUT_MS)),
		    ERR_OK);
	for (i = 0; i < ARRAY_SIZE(frames); i++)
		expect_frame(p, frames[i].kind, frames[i].bytes);
}

static void
a_receive_that_timed_out_goes_on_where_it_was(void **state)
{
	static const char wire[] = "\0\0\0\2\3"
				   "ab";
	struct pair *p = *state;
	struct frame f;
	size_t i;

	for (i = 0; i < sizeof(wire) - 1; i++) {
		assert_int_equal(
		    channel_receive(&p->near, &f, in_ms(MOMENT_MS)), ERR_BUSY);
		write_raw(p, wire + i, 1);
	}
	expect_frame(p, FRAME_RAFT, slice_str("ab"));
}

static void *
send_large(void *arg)
{
	struct pair *p = arg;

	p->sent = channel_send(&p->far,
	    (struct frame){FRAME_FILE, slice(p->large, LARGE_BYTES)},
	    in_ms(TIMEOUT_MS));
	return NULL;
}

static void
a_large_frame_arrives_and_its_memory_is_released(void **state)
{
	struct pair *p = *state;
	pthread_t sender;

	assert_int_equal(pthread_create(&sender, NULL, send_large, p), 0);
	expect_frame(p, FRAME_FILE, slice(p->large, LARGE_BYTES));
	pthread_join(sender, NULL);
	assert_int_equal(p->sent, ERR_OK);
	channel_release(&p->near);
	assert_int_equal(p->near.in.size, 0);
}

static void
a_frame_over_the_limit_is_refused_by_its_head(void **state)
{
	struct pair *p = *state;
	struct frame f;

	write_raw(p, "\0\x40\0\1\3", 5);
	assert_int_equal(
	    channel_receive(&p->near, &f, in_ms(TIMEOUT_MS)), ERR_TOO_LARGE);
}

static void
a_head_alone_takes_no_memory_for_its_frame(void **state)
{
	struct pair *p = *state;
	struct frame f;

	write_raw(p, "\0\x40\0\0\3", 5);
	assert_int_equal(channel_peek(&p->near, &f, in_ms(TIMEOUT_MS)), ERR_OK);
	assert_int_equal(f.bytes.n, LARGE_BYTES);
	assert_int_equal(
	    channel_receive(&p->near, &f, in_ms(MOMENT_MS)), ERR_BUSY);
	assert_true(p->near.in.size < LARGE_BYTES / 8);
}

static void
sending_gives_up_if_nobody_reads(void **state)
{
	struct pair *p = *state;

	assert_int_equal(channel_write(&p->far, slice(p->large, LARGE_BYTES),
			     in_ms(MOMENT_MS)),
	    ERR_BUSY);
}

static void
the_end_of_a_connection_is_noticed(void **state)
{
	struct pair *p = *state;
	struct frame f;

	assert_true(channel_is_idle(&p->near));
	write_raw(p,
	    "\0\0\0\2\3"
	    "a",
	    6);
	channel_close(&p->far);
	assert_int_equal(
	    channel_receive(&p->near, &f, in_ms(TIMEOUT_MS)), ERR_UNAVAILABLE);
	assert_false(channel_is_idle(&p->near));
	assert_int_equal(
	    channel_write(&p->near, slice_str("x"), in_ms(TIMEOUT_MS)),
	    ERR_UNAVAILABLE);
}

static void
a_write_that_does_not_wait_keeps_the_rest(void **state)
{
	struct pair *p = *state;
	struct buf out = {0};
	struct frame f;

	channel_add_head(&out, FRAME_RAFT, LARGE_BYTES);
	buf_add(&out, p->large, LARGE_BYTES);
	channel_write_now(&p->far, &out);
	assert_in_range(out.n, 1, LARGE_BYTES);
	while (out.n > 0) {
		assert_int_equal(
		    channel_receive(&p->near, &f, in_ms(MOMENT_MS)), ERR_BUSY);
		channel_write_now(&p->far, &out);
	}
	expect_frame(p, FRAME_RAFT, slice(p->large, LARGE_BYTES));
	buf_fini(&out);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    PAIR_TEST(frames_arrive_one_by_one),
	    PAIR_TEST(a_receive_that_timed_out_goes_on_where_it_was),
	    PAIR_TEST(a_large_frame_arrives_and_its_memory_is_released),
	    PAIR_TEST(a_frame_over_the_limit_is_refused_by_its_head),
	    PAIR_TEST(a_head_alone_takes_no_memory_for_its_frame),
	    PAIR_TEST(sending_gives_up_if_nobody_reads),
	    PAIR_TEST(a_write_that_does_not_wait_keeps_the_rest),
	    PAIR_TEST(the_end_of_a_connection_is_noticed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
