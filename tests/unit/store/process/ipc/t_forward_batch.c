/* Appends that a replica sends to the master together. */
#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/identity.h"
#include "store/process/ipc/forward_fields.h"
#include "store/process/ipc/forward_msg.h"
#include "store/process/ipc/forward_reply.h"
#include "store/process/writer/submit.h"
#include "tests/unit/fixtures/agent.h"

#define MANY (FORWARD_BATCH_APPENDS + 1)

/* Appends of one event each, of which each expects the one before. */
struct sample {
	size_t n;
	struct new_event events[MANY];
	struct append appends[MANY], *batch[MANY];
	struct buf message;
};

static struct sample *
sample_new(size_t n, struct slice data)
{
	struct sample *s = xcalloc(1, sizeof(*s));
	struct event ev = {.type = slice_str("t"), .data = data};

	for (; s->n < n; s->n++) {
		guid_random(&ev.id);
		assert_int_equal(new_event_init(&s->events[s->n], &ev), ERR_OK);
		s->appends[s->n] = (struct append){.stream = slice_str("s"),
		    .expected = (int64_t)s->n - 1,
		    .events = &s->events[s->n],
		    .n = 1};
		s->batch[s->n] = &s->appends[s->n];
	}
	return s;
}

static void
sample_free(struct sample *s)
{
	while (s->n > 0)
		new_event_fini(&s->events[--s->n]);
	buf_fini(&s->message);
	free(s);
}

static size_t
encode(struct sample *s)
{
	return forward_msg_encode_batch(&s->message, s->batch, s->n);
}

/* How many appends the master finds in it. */
static size_t
count_decoded(struct slice message)
{
	struct forward_request *f;
	enum err e = forward_msg_decode(&f, message);
	size_t n = f->nbatch;

	assert_int_equal(e, n > 0 ? ERR_OK : ERR_CORRUPT);
	assert_null(f->change.appends);
	forward_request_free(&f);
	return n;
}

/* Add an item to the sample's message, whatever the limits say. */
static void
add_item(struct sample *s, const struct change *c)
{
	Pb__Forward end = PB__FORWARD__INIT;

	forward_msg_encode(&s->message, c);
	end.kind = PB__FORWARD__KIND__BATCH;
	protobuf_add_bare(&s->message, &end.base);
}

static void
appends_arrive_in_order_and_each_says_who(void **state)
{
	struct sample *s = sample_new(3, slice_str("data"));
	struct forward_request *f;
	size_t i;

	(void)state;
	s->appends[1].who = identity_server();
	assert_int_equal(encode(s), 3);
	assert_int_equal(
	    forward_msg_decode(&f, buf_slice(&s->message)), ERR_OK);
	assert_int_equal(f->nbatch, 3);
	for (i = 0; i < 3; i++) {
		assert_int_equal(
		    guid_cmp(&f->batch[i]->events[0].id, &s->events[i].id), 0);
		assert_int_equal(f->batch[i]->expected, (int64_t)i - 1);
		assert_int_equal(f->batch[i]->who != NULL, i == 1);
		assert_null(f->batch[i]->next);
	}
	forward_request_free(&f);
	sample_free(s);
}

static void
the_number_of_appends_is_bounded(void **state)
{
	struct sample *s = sample_new(MANY, slice_str("data"));

	(void)state;
	assert_int_equal(encode(s), MANY - 1);
	assert_int_equal(count_decoded(buf_slice(&s->message)), MANY - 1);
	add_item(s, &(struct change){.appends = s->batch[MANY - 1]});
	assert_int_equal(count_decoded(buf_slice(&s->message)), 0);
	sample_free(s);
}

static void
a_batch_ends_with_the_append_that_fills_it(void **state)
{
	char *data = xcalloc(1, FORWARD_BATCH_BYTES / 2);
	struct sample *s = sample_new(3, slice(data, FORWARD_BATCH_BYTES / 2));

	(void)state;
	assert_int_equal(encode(s), 2);
	assert_int_equal(count_decoded(buf_slice(&s->message)), 2);
	add_item(s, &(struct change){.appends = s->batch[2]});
	assert_int_equal(count_decoded(buf_slice(&s->message)), 0);
	sample_free(s);
	free(data);
}

static void
a_batch_that_ends_within_an_append_is_refused_whole(void **state)
{
	struct sample *s = sample_new(2, slice_str("data"));
	size_t n, taken = 0;

	(void)state;
	encode(s);
	for (n = 0; n < s->message.n; n++)
		taken += count_decoded(slice(s->message.p, n));
	assert_int_equal(taken, 0);
	sample_free(s);
}

static void
a_batch_has_nothing_but_appends(void **state)
{
	struct sample *s = sample_new(1, slice_str("data"));
	struct task t = {.kind = TASK_DELETE, .stream = slice_str("s")};

	(void)state;
	encode(s);
	add_item(s, &(struct change){.tasks = &t});
	assert_int_equal(count_decoded(buf_slice(&s->message)), 0);
	sample_free(s);
}

static void
a_reply_for_another_number_of_appends_is_none(void **state)
{
	struct sample *s = sample_new(3, slice_str("data"));
	size_t n;

	(void)state;
	forward_reply_encode_batch(&s->message, s->batch, 2);
	for (n = 1; n <= 3; n++)
		assert_int_equal(forward_reply_decode_batch(
				     buf_slice(&s->message), s->batch, n),
		    n == 2 ? ERR_OK : ERR_CORRUPT);
	sample_free(s);
}

/* Of six appends, the second to the fourth are refused. */
static struct sample *
sample_with_errors(struct new_event twice[2])
{
	struct sample *s = sample_new(6, slice_str("data"));

	s->appends[1].expected = 7;
	twice[0] = twice[1] = s->events[2];
	s->appends[2].events = twice;
	s->appends[2].n = 2;
	s->appends[3].stream = slice_str("$settings");
	s->appends[4].expected = 0;
	s->appends[5].expected = 1;
	return s;
}

static void
expect_outcomes(struct fixture *f, const struct sample *s)
{
	static const enum err outcomes[] = {
	    ERR_OK, ERR_WRONG_VERSION, ERR_INVALID, ERR_DENIED, ERR_OK, ERR_OK};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(outcomes); i++)
		assert_int_equal(s->appends[i].outcome, outcomes[i]);
	assert_int_equal(s->appends[5].first, 2);
	assert_int_equal(s->appends[5].position, 2);
	assert_int_equal(fixture_end(f), 3);
}

static enum err
serve(struct fixture *f, struct sample *s)
{
	struct buf reply = {0};
	enum err e;

	fixture_end(f); /* the store is open then */
	submit_serve(f->store, buf_slice(&s->message), &reply);
	e = forward_reply_decode_batch(buf_slice(&reply), s->batch, s->n);
	buf_fini(&reply);
	return e;
}

static void
the_master_checks_each_append_by_itself(void **state)
{
	struct node *n = *state;
	struct new_event twice[2];
	struct sample *s = sample_with_errors(twice);

	encode(s);
	assert_int_equal(serve(&n->f, s), ERR_OK);
	expect_outcomes(&n->f, s);
	sample_free(s);
}

static void
the_master_writes_nothing_of_a_malformed_batch(void **state)
{
	struct node *n = *state;
	struct sample *s = sample_new(2, slice_str("data"));

	encode(s);
	s->message.n--;
	assert_int_equal(serve(&n->f, s), ERR_UNAVAILABLE);
	assert_int_equal(fixture_end(&n->f), 0);
	sample_free(s);
}

static void
a_node_that_writes_them_itself_has_the_same_outcomes(void **state)
{
	struct node *n = *state;
	struct new_event twice[2];
	struct sample *s = sample_with_errors(twice);

	submit_appends(n->f.store, s->batch, s->n, true);
	expect_outcomes(&n->f, s);
	sample_free(s);
}

#define WITH_AGENT(test) \
	cmocka_unit_test_setup_teardown(test, node_setup_open, node_teardown)

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(appends_arrive_in_order_and_each_says_who),
	    cmocka_unit_test(the_number_of_appends_is_bounded),
	    cmocka_unit_test(a_batch_ends_with_the_append_that_fills_it),
	    cmocka_unit_test(
		a_batch_that_ends_within_an_append_is_refused_whole),
	    cmocka_unit_test(a_batch_has_nothing_but_appends),
	    cmocka_unit_test(a_reply_for_another_number_of_appends_is_none),
	    WITH_AGENT(the_master_checks_each_append_by_itself),
	    WITH_AGENT(the_master_writes_nothing_of_a_malformed_batch),
	    WITH_AGENT(a_node_that_writes_them_itself_has_the_same_outcomes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
