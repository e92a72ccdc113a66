/*
 * Messages between nodes, byte for byte.  A cluster runs two versions while it
 * is upgraded, so another encoding needs another kind of frame.
 */
#include "config.h"

#include <stdio.h>
#include <stdlib.h>

#include "lib/array_size.h"
#include "lib/identity.h"
#include "store/process/ipc/forward_msg.h"
#include "store/process/ipc/forward_reply.h"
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
		forward_msg_encode_query(b, &f->query);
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
	    "0a850112086f726465722d34321822220f010003616e6e0007656469"
	    "746f72732a2500000000000000000000000000001111111111111111"
	    "1111111111111161010102747b7d6d2a250000000000000000000000"
	    "00000011111111111111111111111111111162010102747b7d6d3202"
	    "00003a1000000000000000000000000000000000400148017801");
	forward_msg_encode(&b, &(struct change){.appends = &gone});
	expect_request(&b,
	    "0a1c080212017318032201003a101111111111111111111111111111"
	    "11647801");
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
	    "0a4b12086f726465722d343218032201022a25000000000000000000"
	    "000000000011111111111111111111111111111161010102747b7d6d"
	    "3201003a10000000000000000000000000000000000a250803120a63"
	    "7573746f6d65722d3718182201003a10000000000000000000000000"
	    "000000007801");
	c.tasks = &done;
	forward_msg_encode(&b, &c);
	expect_request(&b,
	    "0a4b12086f726465722d343218032201022a25000000000000000000"
	    "000000000011111111111111111111111111111161010102747b7d6d"
	    "3201003a10000000000000000000000000000000000a250803120a63"
	    "7573746f6d65722d3718182201003a10000000000000000000000000"
	    "000000001245080b12092463652d6f726465721a0762696c6c696e67"
	    "2201026a080a060000000000007a2011111111111111111111111111"
	    "1111691111111111111111111111111111116a7801");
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
		"124c12086f726465722d34321a0762696c6c696e672201002a2a0a20"
		"0100c04e20000683e883e8280287d01483e814007b222472223a2261"
		"6e6e227d120600c0ea6000006a080a060000000000007801"},
	    {{.kind = TASK_CHANGE, .removes_acl = true},
		"1250080112086f726465722d34321a0762696c6c696e672201002a2a"
		"0a200100c04e20000683e883e8280287d01483e814007b222472223a"
		"22616e6e227d120600c0ea60000038016a080a060000000000007801"},
	    {{.kind = TASK_DELETE},
		"1222080212086f726465722d34321a0762696c6c696e672201006a08"
		"0a060000000000007801"},
	    {{.kind = TASK_REPLAY, .stay = 3, .parked = 9},
		"1228080312086f726465722d34321a0762696c6c696e672201006a08"
		"0a06000000000000a00103a801097801"},
	    {{.kind = TASK_FETCH, .n = 20},
		"1224080a12086f726465722d34321a0762696c6c696e672201004814"
		"6a080a060000000000007801"},
	    {{.kind = TASK_ACK,
		 .action = ACK_LATER,
		 .after_ms = 7000,
		 .ids = ids,
		 .nids = 2},
		"124a080b12086f726465722d34321a0762696c6c696e672201006a08"
		"0a0600000000000070027a2011111111111111111111111111111169"
		"1111111111111111111111111111116a8001d8367801"},
	    {{.kind = TASK_EXPIRE},
		"1222080f12086f726465722d34321a0762696c6c696e672201006a08"
		"0a060000000000007801"},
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
	forward_reply_encode(&b, &c, ERR_OK);
	expect_reply(
	    &b, "0a1608011001180128013006380a400848808080800450017801");
	forward_reply_encode(
	    &b, &(struct change){.appends = &list[1]}, ERR_NOT_ACKED);
	expect_reply(&b, "0a04080f4001780f");
	list[0].next = &list[1];
	forward_reply_encode(&b, &c, ERR_WRONG_VERSION);
	expect_reply(&b,
	    "0a1608011001180128013006380a400848808080800450010a040803"
	    "40017803");
	done.outcome = ERR_TAKEN;
	done.missing = fixture_id('i');
	c.tasks = &done;
	forward_reply_encode(&b, &c, ERR_TAKEN);
	expect_reply(&b,
	    "0a1608011001180128013006380a400848808080800450010a040803"
	    "4001121408121210111111111111111111111111111111697812");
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
	forward_reply_encode(&b, &c, ERR_OK);
	expect_reply(&b,
	    "121c0801121000000000000000000000000000000000180120632806"
	    "30077801");
	fixture_add_entry(t.page, LINK_NONE);
	fixture_add_entry(t.page, LINK_RESOLVED);
	fixture_add_entry(t.page, LINK_BROKEN);
	forward_reply_encode(&b, &c, ERR_OK);
	expect_reply(&b,
	    "121c0801121000000000000000000000000000000000180120632806"
	    "30071a3c0a10111111111111111111111111111111711201731a2508"
	    "05104d18c0c407221011111111111111111111111111111165320174"
	    "3a0333407242016d1a620a1011111111111111111111111111111171"
	    "1201731a250805104d18c0c407221011111111111111111111111111"
	    "1111653201743a0333407242016d30013a017240034a1d0803221011"
	    "11111111111111111111111111116628013201753a027b7d1a430a10"
	    "111111111111111111111111111111711201731a250805104d18c0c4"
	    "072210111111111111111111111111111111653201743a0333407242"
	    "016d30023a017240037801");
	forward_reply_encode(&b, &c, ERR_NO_EVENT);
	expect_reply(&b,
	    "121c0811121000000000000000000000000000000000180120632806"
	    "30077811");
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
	forward_msg_encode_query(&b, &q);
	expect_request(
	    &b, "2a160a086f726465722d3432120762696c6c696e671a01027804");
	forward_reply_begin(&b);
	forward_reply_add_group(&b, &s);
	forward_reply_end(&b, ERR_OK);
	expect_reply(&b,
	    "22510a086f726465722d3432120762696c6c696e671a2a0a200100c0"
	    "4e20000683e883e8280287d01483e814007b222472223a22616e6e22"
	    "7d120600c0ea60000020012804300338044005480650075808700978"
	    "01");
	forward_reply_end(&b, ERR_DENIED);
	expect_reply(&b, "7802");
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
