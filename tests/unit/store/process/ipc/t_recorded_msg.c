/*
 * Messages between nodes as version 0.4 and those since make them: clusters run
 * several versions while they are upgraded.
 */
#include "config.h"

#include <stdio.h>
#include <stdlib.h>

#include "lib/array_size.h"
#include "lib/identity.h"
#include "store/process/ipc/forward_msg.h"
#include "store/process/ipc/status_msg.h"
#include "tests/unit/fixtures/store.h"

/* Compare what was encoded with what was recorded, and forget it. */
static void
expect_reply(struct buf *b, const char *recorded)
{
	char *text = calloc(1, 2 * b->n + 1);
	size_t i;

	assert_non_null(text);
	for (i = 0; i < b->n; i++)
		snprintf(text + 2 * i, 3, "%02x", (unsigned char)b->p[i]);
	assert_string_equal(text, recorded);
	free(text);
	buf_reset(b);
}

/* The same; and the recording decodes, and encodes to the same bytes. */
static void
expect_request(struct buf *b, const char *recorded)
{
	struct forward_request *f;

	assert_int_equal(forward_msg_decode(&f, buf_slice(b)), ERR_OK);
	expect_reply(b, recorded);
	if (f->is_query)
		status_msg_encode_query(b, &f->query);
	else
		forward_msg_encode(b, &f->change);
	expect_reply(b, recorded);
	forward_request_free(&f);
}

static struct new_event
make_event(char id)
{
	struct event ev = {.id = fixture_id(id),
	    .type = slice_str("t"),
	    .data = slice_str("{}"),
	    .metadata = slice_str("m"),
	    .flags = EVENT_DATA_IS_JSON};
	struct new_event ne;

	assert_int_equal(new_event_init(&ne, &ev), ERR_OK);
	return ne;
}

static void
appends_are_sent_as_ever(void **state)
{
	struct new_event events[] = {make_event('a'), make_event('b')};
	struct identity *ann = fixture_identity("ann", "editors");
	struct append a = {.kind = APPEND_EVENTS,
	    .stream = slice_str("order-42"),
	    .expected = 17,
	    .events = events,
	    .n = 2,
	    .who = ann,
	    .was_allowed = true,
	    .must_live = true};
	struct append gone = {.kind = APPEND_HARD_DELETE,
	    .stream = slice_str("s"),
	    .expected = EXPECT_ANY,
	    .deletion = fixture_id('d')};
	struct buf b = {0};

	(void)state;
	forward_msg_encode(&b, &(struct change){.appends = &a});
	expect_request(&b,
	    "02010003000000020000000000000011000000000000000000000000"
	    "00000000000000080000000f6f726465722d3432010003616e6e0007"
	    "656469746f7273000000250000000000000000000000000000111111"
	    "11111111111111111111111161010102747b7d6d0000002500000000"
	    "00000000000000000000111111111111111111111111111111620101"
	    "02747b7d6d");
	forward_msg_encode(&b, &(struct change){.appends = &gone});
	expect_request(&b,
	    "0201020000000000fffffffffffffffe111111111111111111111111"
	    "1111116400000001000000017300");
	buf_fini(&b);
	new_event_fini(&events[0]);
	new_event_fini(&events[1]);
	identity_free(&ann);
}

static void
lists_are_sent_as_ever(void **state)
{
	const struct guid ids[] = {fixture_id('i'), fixture_id('j')};
	struct new_event event = make_event('a');
	struct task done = {.kind = TASK_ACK,
	    .stream = slice_str("$ce-order"),
	    .name = slice_str("billing"),
	    .who = identity_server(),
	    .action = ACK_DONE,
	    .ids = ids,
	    .nids = 2};
	struct append list[2] = {{.kind = APPEND_EVENTS,
				     .stream = slice_str("order-42"),
				     .expected = EXPECT_ANY,
				     .events = &event,
				     .n = 1,
				     .who = identity_server()},
	    {.kind = APPEND_CONDITION,
		.stream = slice_str("customer-7"),
		.expected = 12,
		.who = identity_server()}};
	struct change c = {.appends = list};
	struct buf b = {0};

	(void)state;
	list[0].next = &list[1];
	forward_msg_encode(&b, &c);
	expect_request(&b,
	    "02030000005a0201000000000001fffffffffffffffe000000000000"
	    "0000000000000000000000000008000000016f726465722d34320200"
	    "00002500000000000000000000000000001111111111111111111111"
	    "1111111161010102747b7d6d00000033020103000000000000000000"
	    "0000000c000000000000000000000000000000000000000a00000001"
	    "637573746f6d65722d3700");
	c.tasks = &done;
	forward_msg_encode(&b, &c);
	expect_request(&b,
	    "02030000005a0201000000000001fffffffffffffffe000000000000"
	    "0000000000000000000000000008000000016f726465722d34320200"
	    "00002500000000000000000000000000001111111111111111111111"
	    "1111111161010102747b7d6d00000033020103000000000000000000"
	    "0000000c000000000000000000000000000000000000000a00000001"
	    "637573746f6d65722d37000000006902040b00000000000000000000"
	    "000000000000000000000000092463652d6f72646572000000076269"
	    "6c6c696e670000000102000000201111111111111111111111111111"
	    "11691111111111111111111111111111116a00000000000000060000"
	    "0000000000000000");
	buf_fini(&b);
	new_event_fini(&event);
}

static void
tasks_are_sent_as_ever(void **state)
{
	const struct guid ids[] = {fixture_id('i'), fixture_id('j')};
	struct group_json text = {
	    .json = slice_str("{\"maxRetryCount\": 3, \"acl\": \"ann\"}")};
	struct {
		struct task task;
		const char *recorded;
	} cases[] = {
	    {{.kind = TASK_CREATE},
		"02040000000000000000000000000000000000000000000000086f72"
		"6465722d34320000000762696c6c696e670000000100000000000000"
		"00000000000600000000000000000000000000200100c04e20000683"
		"e883e8280287d01483e814007b222472223a22616e6e227d00000006"
		"00c0ea600000"},
	    {{.kind = TASK_CHANGE, .removes_acl = true},
		"02040100000000000000000100000000000000000000000000086f72"
		"6465722d34320000000762696c6c696e670000000100000000000000"
		"00000000000600000000000000000000000000200100c04e20000683"
		"e883e8280287d01483e814007b222472223a22616e6e227d00000006"
		"00c0ea600000"},
	    {{.kind = TASK_DELETE},
		"02040200000000000000000000000000000000000000000000086f72"
		"6465722d34320000000762696c6c696e670000000100000000000000"
		"00000000000600000000000000000000"},
	    {{.kind = TASK_REPLAY, .stay = 3, .parked = 9},
		"02040300000003090000000000000000000000000000000000086f72"
		"6465722d34320000000762696c6c696e670000000100000000000000"
		"00000000000600000000000000000000"},
	    {{.kind = TASK_FETCH, .n = 20},
		"02040a14000000000000000000000000000000000000000000086f72"
		"6465722d34320000000762696c6c696e670000000100000000000000"
		"00000000000600000000000000000000"},
	    {{.kind = TASK_ACK,
		 .action = ACK_LATER,
		 .after_ms = 7000,
		 .ids = ids,
		 .nids = 2},
		"02040b00029b5800000000000000000000000000000000000000086f"
		"726465722d34320000000762696c6c696e6700000001000000002011"
		"11111111111111111111111111116911111111111111111111111111"
		"11116a000000000000000600000000000000000000"},
	    {{.kind = TASK_EXPIRE},
		"02040f00000000000000000000000000000000000000000000086f72"
		"6465722d34320000000762696c6c696e670000000100000000000000"
		"00000000000600000000000000000000"},
	};
	struct group_settings settings = {0};
	struct buf b = {0};
	size_t i;

	(void)state;
	assert_int_equal(group_settings_parse(&settings, &text), ERR_OK);
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		cases[i].task.settings = settings;
		cases[i].task.stream = slice_str("order-42");
		cases[i].task.name = slice_str("billing");
		forward_msg_encode(
		    &b, &(struct change){.tasks = &cases[i].task});
		expect_request(&b, cases[i].recorded);
	}
	buf_fini(&b);
}

static void
appends_are_answered_as_ever(void **state)
{
	struct task done = {
	    .kind = TASK_ACK, .stream = slice_str("s"), .name = slice_str("n")};
	struct append list[2] = {{.first = 3,
				     .last = 5,
				     .current = 4,
				     .position = 1u << 30,
				     .has_position = true,
				     .was_there = true,
				     .was_allowed = true,
				     .known = 1},
	    {.kind = APPEND_CONDITION,
		.current = -1,
		.outcome = ERR_WRONG_VERSION}};
	struct change c = {.appends = list};
	struct buf b = {0};

	(void)state;
	forward_msg_encode_answer(&b, &c, ERR_OK);
	expect_reply(&b,
	    "02010007000000010000000000000003000000000000000400000000"
	    "400000000000000000000005");
	forward_msg_encode_answer(
	    &b, &(struct change){.appends = &list[1]}, ERR_NOT_ACKED);
	expect_reply(&b,
	    "02010e00000000000000000000000000ffffffffffffffff00000000"
	    "000000000000000000000000");
	list[0].next = &list[1];
	forward_msg_encode_answer(&b, &c, ERR_WRONG_VERSION);
	expect_reply(&b,
	    "02030202010007000000010000000000000003000000000000000400"
	    "00000040000000000000000000000502010200000000000000000000"
	    "000000ffffffffffffffff00000000000000000000000000000000");
	done.outcome = ERR_TAKEN;
	done.missing = fixture_id('i');
	c.tasks = &done;
	forward_msg_encode_answer(&b, &c, ERR_TAKEN);
	expect_reply(&b,
	    "02031102010007000000010000000000000003000000000000000400"
	    "00000040000000000000000000000502010200000000000000000000"
	    "000000ffffffffffffffff0000000000000000000000000000000002"
	    "01110000000000111111111111111111111111111111690000000000"
	    "0000000000000000000000");
	buf_fini(&b);
}

static void
tasks_are_answered_as_ever(void **state)
{
	struct task t = {.kind = TASK_FETCH,
	    .page = page_new(),
	    .wait_ms = 99,
	    .parked = 6,
	    .has_more = true,
	    .acked = 7};
	struct change c = {.tasks = &t};
	struct buf b = {0};

	(void)state;
	forward_msg_encode_answer(&b, &c, ERR_OK);
	expect_reply(&b, "02040001630607000000000000");
	fixture_add_entry(t.page, LINK_NONE);
	fixture_add_entry(t.page, LINK_RESOLVED);
	fixture_add_entry(t.page, LINK_BROKEN);
	forward_msg_encode_answer(&b, &c, ERR_OK);
	expect_reply(&b,
	    "02040001630607000000000000111111111111111111111111111111"
	    "7100000000000000050000002600000000004d000000000001e24011"
	    "111111111111111111111111111165000103743340726d0000000173"
	    "00000000000000000000000000000000001111111111111111111111"
	    "111111117100000000000000050000002600000000004d0000000000"
	    "01e24011111111111111111111111111111165000103743340726d00"
	    "00000173000000000000000000000000000000000100000001720000"
	    "00000000000300000000000000030000002400000000000000000000"
	    "0000000011111111111111111111111111111166010102757b7d1111"
	    "11111111111111111111111111710000000000000005000000260000"
	    "0000004d000000000001e24011111111111111111111111111111165"
	    "000103743340726d0000000173000000000000000000000000000000"
	    "000200000001720000000000000003");
	forward_msg_encode_answer(&b, &c, ERR_NO_EVENT);
	expect_reply(&b, "02041001630607000000000000");
	buf_fini(&b);
	page_free(&t.page);
}

static void
the_status_of_groups_is_reported_as_ever(void **state)
{
	struct group_json text = {
	    .json = slice_str("{\"maxRetryCount\": 3, \"acl\": \"ann\"}")};
	struct group_settings settings = {0};
	struct status_query q = {.stream = slice_str("order-42"),
	    .name = slice_str("billing"),
	    .who = identity_server()};
	struct status s = {.stream = q.stream,
	    .name = q.name,
	    .settings = &settings,
	    .processed = -1,
	    .known = 2,
	    .behind = 3,
	    .delivered = 4,
	    .acked = 5,
	    .in_flight = 6,
	    .waiting = 7,
	    .parked = 8,
	    .recent.ms = 9};
	struct buf b = {0};

	(void)state;
	assert_int_equal(group_settings_parse(&settings, &text), ERR_OK);
	status_msg_encode_query(&b, &q);
	expect_request(&b,
	    "0205000000000000086f726465722d34320000000762696c6c696e67"
	    "0000000102");
	status_msg_begin(&b);
	status_msg_add(&b, &s);
	expect_reply(&b,
	    "020500000000086f726465722d34320000000762696c6c696e670000"
	    "00200100c04e20000683e883e8280287d01483e814007b222472223a"
	    "22616e6e227d0000000600c0ea600000000303040506070800090000"
	    "0000");
	status_msg_refuse(&b, ERR_DENIED);
	expect_reply(&b, "020501");
	buf_fini(&b);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(appends_are_sent_as_ever),
	    cmocka_unit_test(lists_are_sent_as_ever),
	    cmocka_unit_test(tasks_are_sent_as_ever),
	    cmocka_unit_test(appends_are_answered_as_ever),
	    cmocka_unit_test(tasks_are_answered_as_ever),
	    cmocka_unit_test(the_status_of_groups_is_reported_as_ever),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
