/* What is asked of consumer groups, in messages between nodes. */
#include "config.h"

#include "lib/array_size.h"
#include "lib/identity.h"
#include "store/events/page.h"
#include "store/process/ipc/forward_msg.h"
#include "store/process/ipc/forward_reply.h"
#include "tests/unit/fixtures/store.h"

static struct task
sample(struct guid ids[2])
{
	struct group_json text = {
	    .json = slice_str("{\"maxRetryCount\": 3, \"acl\": \"ann\"}")};
	struct task t = {.kind = TASK_CHANGE,
	    .stream = slice_str("order-42"),
	    .name = slice_str("billing"),
	    .who = identity_server(),
	    .removes_acl = true,
	    .after_ms = 7000,
	    .parked = 9,
	    .ids = ids,
	    .nids = 2};

	ids[0] = fixture_id('a');
	ids[1] = fixture_id('b');
	assert_int_equal(group_settings_parse(&t.settings, &text), ERR_OK);
	return t;
}

static void
a_task_arrives_as_it_was_sent(void **state)
{
	struct forward_request *f;
	struct buf b = {0};
	struct guid ids[2];
	struct task t = sample(ids), got;

	(void)state;
	forward_msg_encode(&b, &(struct change){.tasks = &t});
	assert_int_equal(forward_msg_decode(&f, buf_slice(&b)), ERR_OK);
	assert_null(f->change.appends);
	got = *f->change.tasks;
	assert_int_equal(got.kind, TASK_CHANGE);
	assert_true(slice_is(got.stream, "order-42"));
	assert_true(slice_is(got.name, "billing"));
	assert_true(identity_is_server(got.who));
	assert_true(got.removes_acl);
	assert_int_equal(got.after_ms, 7000);
	assert_int_equal(got.parked, 9);
	assert_int_equal(got.nids, 2);
	assert_int_equal(fixture_id_name(&got.ids[1]), 'b');
	assert_int_equal(got.settings.numbers[GROUP_RETRIES], 3);
	assert_true(slice_is(group_settings_acl(&got.settings), "\"ann\""));
	forward_request_free(&f);
	buf_fini(&b);
}

static void
acks_and_replays_arrive_as_they_were_sent(void **state)
{
	struct task sent[] = {
	    {.kind = TASK_ACK, .action = ACK_LATER, .after_ms = 7000},
	    {.kind = TASK_REPLAY, .stay = 3}, {.kind = TASK_DISCARD, .stay = 4},
	    {.kind = TASK_FETCH, .skip_from = 6, .skip_to = 9}};
	struct forward_request *f;
	const struct task *got;
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(sent); i++) {
		struct buf b = {0};

		sent[i].who = identity_server();
		forward_msg_encode(&b, &(struct change){.tasks = &sent[i]});
		assert_int_equal(forward_msg_decode(&f, buf_slice(&b)), ERR_OK);
		got = f->change.tasks;
		assert_int_equal(got->action, sent[i].action);
		assert_int_equal(got->stay, sent[i].stay);
		assert_int_equal(got->skip_from, sent[i].skip_from);
		assert_int_equal(got->skip_to, sent[i].skip_to);
		assert_int_equal(got->after_ms, sent[i].after_ms);
		forward_request_free(&f);
		buf_fini(&b);
	}
}

static void
a_task_beyond_a_bound_is_refused(void **state)
{
	static const struct guid ids[TASK_MAX_IDS + 1];
	static struct task wrong[] = {{.skip_from = -1}, {.skip_to = -1},
	    {.n = TASK_MAX_MESSAGES + 1}, {.action = ACK_PARK + 1},
	    {.after_ms = -1}, {.after_ms = TASK_MAX_MS + INT64_C(1)},
	    {.stay = -1}, {.parked = -1}, {.to.kind = REPOSITION_END + 1},
	    {.to.value = -1}, {.ids = ids, .nids = ARRAY_SIZE(ids)},
	    {.reason = {(const char *)ids, ACK_MAX_REASON + 1}},
	    {.consumer.buffer = CONSUMER_MAX_BUFFER + 1},
	    {.consumer.slot = CONSUMERS_MAX + 1}, {.consumer.sequence = -1},
	    {.consumer.acks = {"x", 1}}};
	struct forward_request *f;
	struct buf b = {0};
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(wrong); i++) {
		wrong[i].kind = TASK_FETCH;
		buf_reset(&b);
		forward_msg_encode(&b, &(struct change){.tasks = &wrong[i]});
		assert_int_equal(
		    forward_msg_decode(&f, buf_slice(&b)), ERR_CORRUPT);
		forward_request_free(&f);
	}
	buf_fini(&b);
}

static void
a_task_that_was_cut_short_is_refused(void **state)
{
	struct forward_request *f;
	struct buf b = {0};
	struct guid ids[2];
	struct task t = sample(ids);
	size_t n;

	(void)state;
	forward_msg_encode(&b, &(struct change){.tasks = &t});
	for (n = 0; n < b.n; n++) {
		assert_int_equal(
		    forward_msg_decode(&f, slice(b.p, n)), ERR_CORRUPT);
		forward_request_free(&f);
	}
	buf_fini(&b);
}

static void
a_consumer_arrives_with_its_acks(void **state)
{
	struct task t = {.kind = TASK_FETCH,
	    .consumer = {.profile = {.token = 5, .name = "billing 1"},
		.slot = 3,
		.sequence = 9,
		.received = 7}};
	struct buf list = {0}, b = {0};
	struct forward_request *f;
	struct task_consumer *got;
	struct ack v = {
	    ACK_PARK, fixture_id('a'), 12, slice_str("declined"), false};

	(void)state;
	ack_add(&list, &v);
	t.consumer.acks = buf_slice(&list);
	forward_msg_encode(&b, &(struct change){.tasks = &t});
	assert_int_equal(forward_msg_decode(&f, buf_slice(&b)), ERR_OK);
	got = &f->change.tasks->consumer;
	assert_string_equal(got->profile.name, "billing 1");
	assert_int_equal(got->profile.token, 5);
	assert_int_equal(got->slot, 3);
	assert_int_equal(got->sequence, 9);
	assert_int_equal(got->received, 7);
	v = (struct ack){.place = 0};
	assert_true(ack_next(&got->acks, &v));
	assert_int_equal(v.place, 12);
	assert_true(slice_is(v.reason, "declined"));
	forward_request_free(&f);
	buf_fini(&list);
	buf_fini(&b);
}

static void
messages_arrive_as_they_were_sent(void **state)
{
	struct task sent = {
	    .kind = TASK_FETCH, .page = page_new(), .wait_ms = 99, .acked = 7};
	struct task got = {.kind = TASK_FETCH, .page = page_new()};
	const struct change answered = {.tasks = &sent},
			    asked = {.tasks = &got};
	const struct entry *e;
	struct buf b = {0};
	enum err came;

	(void)state;
	fixture_add_entry(sent.page, LINK_NONE);
	fixture_add_entry(sent.page, LINK_RESOLVED);
	fixture_add_entry(sent.page, LINK_BROKEN);
	page_entry(sent.page, 0)->retries = 200;
	forward_reply_encode(&b, &answered, ERR_OK);
	assert_int_equal(
	    forward_reply_decode(buf_slice(&b), &asked, &came), ERR_OK);
	buf_fini(&b); /* the page has memory of its own */
	assert_int_equal(came, ERR_OK);
	assert_int_equal(got.wait_ms, 99);
	assert_int_equal(got.acked, 7);
	assert_int_equal(page_count(got.page), 3);
	e = page_entry(got.page, 0);
	assert_true(slice_is(e->stream, "s"));
	assert_int_equal(e->retries, 200);
	assert_int_equal(e->event.number, 5);
	assert_int_equal(e->event.position, 77);
	assert_int_equal(e->event.created, 123456);
	assert_int_equal(fixture_id_name(&e->event.id), 'e');
	assert_int_equal(fixture_id_name(&e->answer), 'q');
	assert_true(slice_is(e->event.metadata, "m"));
	e = page_entry(got.page, 1);
	assert_int_equal(e->link, LINK_RESOLVED);
	assert_int_equal(fixture_id_name(&e->target.id), 'f');
	assert_true(event_is_json(&e->target));
	e = page_entry(got.page, 2);
	assert_int_equal(e->link, LINK_BROKEN);
	assert_int_equal(e->target_number, 3);
	page_free(&sent.page);
	page_free(&got.page);
}

static void
a_reply_that_was_cut_short_is_refused(void **state)
{
	struct task sent = {.kind = TASK_FETCH, .page = page_new()};
	struct task got = {.kind = TASK_FETCH, .page = page_new()};
	const struct change answered = {.tasks = &sent},
			    asked = {.tasks = &got};
	struct buf b = {0};
	enum err came;
	size_t n;

	(void)state;
	fixture_add_entry(sent.page, LINK_RESOLVED);
	forward_reply_encode(&b, &answered, ERR_OK);
	for (n = 0; n < b.n; n++)
		assert_int_equal(
		    forward_reply_decode(slice(b.p, n), &asked, &came),
		    ERR_CORRUPT);
	buf_fini(&b);
	page_free(&sent.page);
	page_free(&got.page);
}

struct reported {
	unsigned int begun, n;
	uint64_t behind;
};

static void
begin(void *arg)
{
	((struct reported *)arg)->begun++;
}

static enum err
copy_status(void *arg, const struct status *s)
{
	struct reported *t = arg;

	assert_true(slice_is(s->stream, "order-42"));
	assert_int_equal(s->processed, -1);
	assert_int_equal(s->settings->numbers[GROUP_RETRIES], 3);
	t->behind = s->behind;
	t->n++;
	return ERR_OK;
}

static void
the_status_of_groups_arrives_as_it_was_sent(void **state)
{
	struct reported reported = {0};
	struct status_query q = {
	    .begin = begin, .each = copy_status, .arg = &reported};
	struct guid ids[2];
	struct task t = sample(ids);
	struct status s = {.stream = t.stream,
	    .name = t.name,
	    .settings = &t.settings,
	    .processed = -1,
	    .behind = 12};
	struct buf b = {0};

	(void)state;
	forward_reply_begin(&b);
	forward_reply_add_group(&b, &s);
	forward_reply_add_group(&b, &s);
	forward_reply_end(&b, ERR_OK);
	assert_int_equal(
	    forward_reply_decode_groups(buf_slice(&b), &q), ERR_OK);
	assert_int_equal(reported.begun, 1);
	assert_int_equal(reported.n, 2);
	assert_int_equal(reported.behind, 12);
	assert_int_equal(
	    forward_reply_decode_groups(slice(b.p, b.n - 1), &q), ERR_CORRUPT);
	forward_reply_end(&b, ERR_DENIED);
	assert_int_equal(
	    forward_reply_decode_groups(buf_slice(&b), &q), ERR_DENIED);
	buf_fini(&b);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_task_arrives_as_it_was_sent),
	    cmocka_unit_test(acks_and_replays_arrive_as_they_were_sent),
	    cmocka_unit_test(a_task_beyond_a_bound_is_refused),
	    cmocka_unit_test(a_task_that_was_cut_short_is_refused),
	    cmocka_unit_test(messages_arrive_as_they_were_sent),
	    cmocka_unit_test(a_consumer_arrives_with_its_acks),
	    cmocka_unit_test(a_reply_that_was_cut_short_is_refused),
	    cmocka_unit_test(the_status_of_groups_arrives_as_it_was_sent),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
