/*
 * Connected consumers of a group, in sequences that need control of the clock.
 */
#include "config.h"

#include <string.h>

#include "lib/array_size.h"
#include "lib/clock.h"
#include "lib/identity.h"
#include "store/groups/task.h"
#include "tests/unit/fixtures/store.h"

#define BEGUN_MS INT64_C(1700000000000)

#define STRATEGY(name)                                                    \
	"{\"messageTimeoutMilliseconds\": 0, \"namedConsumerStrategy\": " \
	"\"" name "\"}"

static void
at(struct fixture *f, int64_t ms)
{
	f->now = (BEGUN_MS + ms) * (CLOCK_TICKS_PER_S / 1000);
}

static void
run(struct fixture *f, struct task *t)
{
	t->stream = slice_str("s");
	t->name = slice_str("g");
	t->who = identity_server();
	fixture_change(f, &(struct change){.tasks = t});
	assert_int_equal(f->failure, ERR_OK);
	assert_int_equal(t->outcome, ERR_OK);
}

/* A group on the events a to f. */
static struct fixture *
begin(void **state, const char *settings)
{
	struct group_json text = {.json = slice_str(settings)};
	struct task t = {.kind = TASK_CREATE};
	struct fixture *f = *state;

	at(f, 0);
	assert_int_equal(
	    fixture_post(f, "s", EXPECT_ANY, "abcdef").outcome, ERR_OK);
	assert_int_equal(group_settings_parse(&t.settings, &text), ERR_OK);
	run(f, &t);
	return f;
}

static struct task_consumer
join(struct fixture *f, uint32_t buffer)
{
	static int64_t tokens;
	struct task t = {.kind = TASK_JOIN,
	    .consumer = {.profile.token = ++tokens, .buffer = buffer}};

	run(f, &t);
	return t.consumer;
}

/* The ids of its messages, which the consumer does not confirm. */
static const char *
send_to(struct fixture *f, struct task_consumer *c)
{
	struct task t = {.kind = TASK_FETCH,
	    .n = 9,
	    .keeps_order = true,
	    .page = page_new()};

	c->sequence++;
	t.consumer = *c;
	run(f, &t);
	c->state = t.consumer.state;
	fixture_page_ids(f, t.page);
	page_free(&t.page);
	return f->ids;
}

static const char *
fetch(struct fixture *f, struct task_consumer *c)
{
	if (send_to(f, c)[0] != '\0')
		c->received = c->sequence;
	return f->ids;
}

/* Ack or nack one message, and fetch the next. */
static const char *
acknowledge(
    struct fixture *f, struct task_consumer *c, enum ack_action what, char id)
{
	struct buf list = {0};

	ack_add(&list,
	    &(struct ack){what, fixture_id(id), id - 'a', slice("", 0), false});
	c->acks = buf_slice(&list);
	fetch(f, c);
	c->acks.n = 0;
	buf_fini(&list);
	return f->ids;
}

static void
turns_do_not_depend_on_who_comes_first(void **state)
{
	struct fixture *f = begin(state, STRATEGY("RoundRobin"));
	struct task_consumer one = join(f, 9), two = join(f, 1),
			     three = join(f, 9);

	assert_string_equal(fetch(f, &three), "ce");
	assert_string_equal(fetch(f, &two), "b");
	assert_string_equal(fetch(f, &one), "adf");
}

static void
a_consumer_that_never_collects_loses_its_reservations(void **state)
{
	struct fixture *f = begin(state, STRATEGY("DispatchToSingle"));
	struct task_consumer first = join(f, 9), standby = join(f, 2);

	assert_string_equal(fetch(f, &standby), "");
	at(f, 9999);
	assert_string_equal(fetch(f, &standby), "");
	at(f, 10000);
	assert_string_equal(fetch(f, &standby), "ab");
	assert_string_equal(fetch(f, &first), "cdef");
}

static void
a_long_pause_does_not_promote_the_standby(void **state)
{
	struct fixture *f = begin(state, STRATEGY("DispatchToSingle"));
	struct task_consumer first = join(f, 9), standby = join(f, 2);

	fetch(f, &standby);
	run(f, &(struct task){.kind = TASK_PAUSE});
	at(f, 60000);
	run(f, &(struct task){.kind = TASK_RESUME});
	assert_string_equal(fetch(f, &standby), "");
	assert_string_equal(fetch(f, &first), "abcdef");
}

static void
a_delivery_that_was_lost_is_repeated_and_is_no_try(void **state)
{
	struct fixture *f = begin(state, "{\"maxRetryCount\": 0}");
	struct task_consumer c = join(f, 2);

	assert_string_equal(send_to(f, &c), "ab");
	assert_string_equal(fetch(f, &c), "ab");
	assert_string_equal(fetch(f, &c), "");
}

static void
a_task_that_was_overtaken_does_nothing(void **state)
{
	struct fixture *f = begin(state, "");
	struct task_consumer c = join(f, 2), delayed = c;

	c.sequence++;
	assert_string_equal(fetch(f, &c), "ab");
	assert_string_equal(send_to(f, &delayed), "");
	assert_string_equal(fetch(f, &c), "");
}

static void
a_repeated_join_gets_the_same_slot(void **state)
{
	struct fixture *f = begin(state, "{\"maxSubscriberCount\": 1}");
	struct task_consumer c = join(f, 2);
	struct task again = {.kind = TASK_JOIN, .consumer.profile = c.profile};

	run(f, &again);
	assert_int_equal(again.consumer.slot, c.slot);
}

static void
an_evicted_consumer_cannot_act_for_the_next_in_its_slot(void **state)
{
	struct fixture *f = begin(state, "{\"maxRetryCount\": 0}");
	struct task_consumer old = join(f, 2), next;

	fetch(f, &old);
	run(f, &(struct task){.kind = TASK_EVICT, .consumer = old});
	at(f, -60000); /* the next master may have another clock */
	next = join(f, 2);
	assert_int_equal(next.slot, old.slot);
	assert_string_equal(fetch(f, &next), "ab");
	assert_string_equal(acknowledge(f, &old, ACK_RETRY, 'a'), "");
	assert_int_equal(old.state, CONSUMER_EVICTED);
	run(f, &(struct task){.kind = TASK_LEAVE, .consumer = old});
	assert_string_equal(acknowledge(f, &next, ACK_DONE, 'b'), "c");
}

static void
the_back_off_doubles_up_to_its_limit_and_keeps_the_order(void **state)
{
	const int64_t due[] = {100, 300, 650, 1000};
	struct fixture *f =
	    begin(state, "{\"retryDelayMilliseconds\": 100, "
			 "\"maxRetryDelayMilliseconds\": 350, "
			 "\"namedConsumerStrategy\": \"Pinned\"}");
	struct task_consumer c = join(f, 1);
	size_t i;

	assert_string_equal(fetch(f, &c), "a");
	for (i = 0; i < ARRAY_SIZE(due); i++) {
		assert_string_equal(acknowledge(f, &c, ACK_RETRY, 'a'), "");
		at(f, due[i] - 1);
		assert_string_equal(fetch(f, &c), "");
		at(f, due[i]);
		assert_string_equal(fetch(f, &c), "a");
	}
}

static void
a_retry_stops_the_flow_of_its_correlation(void **state)
{
	struct fixture *f = begin(state, STRATEGY("PinnedByCorrelation"));
	struct task_consumer c = join(f, 2);

	assert_string_equal(fetch(f, &c), "ab");
	assert_string_equal(acknowledge(f, &c, ACK_DONE, 'a'), "c");
	assert_string_equal(acknowledge(f, &c, ACK_RETRY, 'b'), "");
	assert_string_equal(acknowledge(f, &c, ACK_RETRY, 'c'), "bc");
	assert_string_equal(acknowledge(f, &c, ACK_DONE, 'b'), "d");
}

static void
a_pinned_stream_fills_the_buffer(void **state)
{
	struct fixture *f = begin(state, STRATEGY("Pinned"));
	struct task_consumer c = join(f, 7);

	assert_string_equal(fetch(f, &c), "abcdef");
	fixture_post(f, "s", EXPECT_ANY, "gh");
	assert_string_equal(fetch(f, &c), "g");
	assert_string_equal(acknowledge(f, &c, ACK_DONE, 'c'), "h");
}

static void
new_messages_wait_for_those_that_a_retry_has_overtaken(void **state)
{
	struct fixture *f = begin(state, STRATEGY("Pinned"));
	struct task_consumer c = join(f, 9);

	fetch(f, &c);
	fixture_post(f, "s", EXPECT_ANY, "g");
	at(f, 1);
	assert_string_equal(acknowledge(f, &c, ACK_RETRY, 'd'), "d");
	at(f, 2);
	assert_string_equal(acknowledge(f, &c, ACK_RETRY, 'e'), "e");
	at(f, 3);
	assert_string_equal(acknowledge(f, &c, ACK_RETRY, 'f'), "fg");
}

static void
the_next_consumer_gets_new_messages_behind_its_retries(void **state)
{
	struct fixture *f = begin(state, STRATEGY("Pinned"));
	struct task_consumer c = join(f, 2);

	fetch(f, &c);
	run(f, &(struct task){.kind = TASK_LEAVE, .consumer = c});
	c = join(f, 9);
	assert_string_equal(fetch(f, &c), "abcdef");
	fixture_post(f, "s", EXPECT_ANY, "g");
	assert_string_equal(fetch(f, &c), "g");
}

static void
by_kurrentdbs_rules_a_checkpoint_interval_of_0_is_never(void **state)
{
	struct fixture *f = begin(state,
	    "{\"checkPointAfterMilliseconds\": 0, \"minCheckPointCount\": 1, "
	    "\"kurrentdbRules\": true}");
	struct task_consumer c = join(f, 1);
	struct task t = {.kind = TASK_EXPIRE,
	    .stream = slice_str("$persistentsubscription-s::g-parked")};

	fetch(f, &c);
	acknowledge(f, &c, ACK_DONE, 'a');
	fixture_change(f, &(struct change){.tasks = &t});
	assert_int_equal(t.outcome, ERR_OK);
	assert_false(t.wrote_checkpoint);
}

static void
by_kurrentdbs_rules_a_timeout_is_at_least_a_second(void **state)
{
	struct fixture *f = begin(state,
	    "{\"messageTimeoutMilliseconds\": 100, \"kurrentdbRules\": true}");
	struct task_consumer c = join(f, 1);

	fetch(f, &c);
	at(f, 999);
	assert_string_equal(fetch(f, &c), "");
	at(f, 1000);
	assert_string_equal(fetch(f, &c), "a");
}

static void
a_rate_forgets_what_is_older_than_two_windows(void **state)
{
	struct rate r = {0};

	(void)state;
	rate_add(&r, 4000);
	rate_add(&r, 6000);
	assert_int_equal(rate_read(r, 0, 9000).count, 2);
	assert_int_equal(rate_read(r, 3000, 9000).ms, 6000);
	assert_int_equal(rate_read(r, 0, 11000).count, 1);
	assert_int_equal(rate_read(r, 0, 11000).ms, 6000);
	assert_int_equal(rate_read(r, 0, 15000).count, 0);
}

#define IN_STORE(test)                   \
	cmocka_unit_test_setup_teardown( \
	    test, fixture_env_setup, fixture_env_teardown)

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    IN_STORE(turns_do_not_depend_on_who_comes_first),
	    IN_STORE(a_consumer_that_never_collects_loses_its_reservations),
	    IN_STORE(a_long_pause_does_not_promote_the_standby),
	    IN_STORE(a_delivery_that_was_lost_is_repeated_and_is_no_try),
	    IN_STORE(a_task_that_was_overtaken_does_nothing),
	    IN_STORE(a_repeated_join_gets_the_same_slot),
	    IN_STORE(an_evicted_consumer_cannot_act_for_the_next_in_its_slot),
	    IN_STORE(the_back_off_doubles_up_to_its_limit_and_keeps_the_order),
	    IN_STORE(a_retry_stops_the_flow_of_its_correlation),
	    IN_STORE(a_pinned_stream_fills_the_buffer),
	    IN_STORE(new_messages_wait_for_those_that_a_retry_has_overtaken),
	    IN_STORE(the_next_consumer_gets_new_messages_behind_its_retries),
	    IN_STORE(by_kurrentdbs_rules_a_checkpoint_interval_of_0_is_never),
	    IN_STORE(by_kurrentdbs_rules_a_timeout_is_at_least_a_second),
	    cmocka_unit_test(a_rate_forgets_what_is_older_than_two_windows),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
