/* Appends in messages, and what comes of messages that are none. */
#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/array_size.h"
#include "lib/identity.h"
#include "store/process/ipc/forward_msg.h"
#include "store/process/ipc/msg.h"
#include "store/write/erasure.h"

static struct new_event
make_event(const char *type, const char *data)
{
	struct event ev = {.type = slice_str(type), .data = slice_str(data)};
	struct new_event ne;

	guid_random(&ev.id);
	assert_int_equal(new_event_init(&ne, &ev), ERR_OK);
	return ne;
}

/* Two events, asked for by an account with a group. */
struct sample {
	struct identity *who;
	struct new_event events[2];
	struct append a;
	struct change change;
	struct buf message;
};

static int
sample_make(void **state)
{
	struct slice group = slice_str("editors");
	struct identity_parts parts = {
	    .login = slice_str("ann"), .groups = &group, .ngroups = 1};
	struct sample *s = calloc(1, sizeof(*s));

	if (s == NULL)
		return -1;
	assert_int_equal(identity_new(&s->who, &parts), ERR_OK);
	s->events[0] = make_event("started", "{\"a\": 1}");
	s->events[1] = make_event("stopped", "");
	s->a = (struct append){.kind = APPEND_EVENTS,
	    .stream = slice_str("order-42"),
	    .expected = 17,
	    .events = s->events,
	    .n = 2,
	    .who = s->who,
	    .was_allowed = true,
	    .as_kurrentdb = true,
	    .is_in_doubt = true,
	    .must_live = true};
	s->change.appends = &s->a;
	forward_msg_encode(&s->message, &s->change);
	*state = s;
	return 0;
}

static int
sample_free(void **state)
{
	struct sample *s = *state;

	new_event_fini(&s->events[0]);
	new_event_fini(&s->events[1]);
	identity_free(&s->who);
	buf_fini(&s->message);
	free(s);
	return 0;
}

static void
expect_corrupt(struct slice message)
{
	struct forward_request *f;

	assert_int_equal(forward_msg_decode(&f, message), ERR_CORRUPT);
	assert_null(f->change.appends);
	forward_request_free(&f);
}

static void
an_append_arrives_as_it_was_sent(void **state)
{
	struct sample *s = *state;
	struct forward_request *f;
	struct append *a;
	size_t i;

	assert_int_equal(
	    forward_msg_decode(&f, buf_slice(&s->message)), ERR_OK);
	a = f->change.appends;
	assert_int_equal(a->kind, APPEND_EVENTS);
	assert_true(slice_is(a->stream, "order-42"));
	assert_int_equal(a->expected, 17);
	assert_true(a->was_allowed);
	assert_true(a->must_live);
	assert_true(a->as_kurrentdb && a->is_in_doubt);
	assert_false(a->must_have_existed);
	assert_true(slice_is(identity_login(a->who), "ann"));
	assert_true(identity_has_role(a->who, slice_str("editors")));
	assert_int_equal(a->n, 2);
	for (i = 0; i < 2; i++) {
		assert_int_equal(
		    guid_cmp(&a->events[i].id, &s->events[i].id), 0);
		assert_int_equal(
		    a->events[i].record_len, s->events[i].record_len);
		assert_memory_equal(a->events[i].record, s->events[i].record,
		    s->events[i].record_len);
	}
	forward_request_free(&f);
	assert_null(f);
}

static void
a_deletion_of_anybody_arrives(void **state)
{
	struct append a = {.kind = APPEND_HARD_DELETE,
	    .stream = slice_str("s"),
	    .expected = EXPECT_ANY};
	struct forward_request *f;
	const struct append *got;
	struct buf b = {0};

	(void)state;
	guid_random(&a.deletion);
	forward_msg_encode(&b, &(struct change){.appends = &a});
	assert_int_equal(forward_msg_decode(&f, buf_slice(&b)), ERR_OK);
	got = f->change.appends;
	assert_int_equal(got->kind, APPEND_HARD_DELETE);
	assert_int_equal(got->expected, EXPECT_ANY);
	assert_null(got->who);
	assert_false(got->must_live);
	assert_int_equal(guid_cmp(&got->deletion, &a.deletion), 0);
	forward_request_free(&f);
	buf_fini(&b);
}

static void
a_message_cut_short_or_longer_is_refused(void **state)
{
	struct sample *s = *state;
	struct slice whole = buf_slice(&s->message);
	size_t n;

	for (n = 0; n < whole.n; n++)
		expect_corrupt(slice(whole.p, n));
	buf_add_char(&s->message, '\0');
	expect_corrupt(buf_slice(&s->message));
}

/* Whatever one byte becomes: refused, or an append that keeps the rules. */
static void
a_wrong_byte_never_does_harm(void **state)
{
	struct sample *s = *state;
	struct forward_request *f;
	size_t at;
	int bit;

	for (at = 0; at < s->message.n; at++)
		for (bit = 0; bit < 8; bit++) {
			s->message.p[at] ^= (char)(1 << bit);
			forward_msg_decode(&f, buf_slice(&s->message));
			forward_request_free(&f);
			s->message.p[at] ^= (char)(1 << bit);
		}
}

static void
what_breaks_a_rule_is_refused(void **state)
{
	/* Which byte of the head, and what it becomes. */
	static const struct {
		size_t at;
		char byte;
	} wrong[] = {
	    {0, MSG_VERSION + 1},    /* a version to come */
	    {0, MSG_VERSION - 1},    /* one whose records were others */
	    {1, FORWARD_BATCH + 1},  /* another kind of message */
	    {2, APPEND_EMPTY + 1},   /* no kind of append */
	    {2, APPEND_SOFT_DELETE}, /* which has no events */
	    {3, 32},                 /* no flag */
	    {4, 1},                  /* 16 million events */
	    {35, 0},                 /* a name of no bytes */
	    {36, 1},                 /* an identity of 16 MiB */
	};
	struct sample *s = *state;
	size_t i;
	char was;

	for (i = 0; i < ARRAY_SIZE(wrong); i++) {
		was = s->message.p[wrong[i].at];
		s->message.p[wrong[i].at] = wrong[i].byte;
		expect_corrupt(buf_slice(&s->message));
		s->message.p[wrong[i].at] = was;
	}
}

/* It stands in the place of the record's position, which has 48 bits. */
static void
a_rank_beyond_32_bits_is_refused(void **state)
{
	struct sample *s = *state;

	s->message.p[s->message.n - s->events[1].record_len] = 1;
	expect_corrupt(buf_slice(&s->message));
}

static void
an_answer_arrives_as_it_was_sent(void **state)
{
	static const enum err outcomes[] = {ERR_OK, ERR_DENIED,
	    ERR_WRONG_VERSION, ERR_DELETED, ERR_TOO_LARGE, ERR_BUSY,
	    ERR_NOT_MASTER, ERR_NO_MASTER, ERR_NOT_ACKED, ERR_DISK_FULL};
	struct append sent = {.first = 3,
	    .last = 2,
	    .current = -1,
	    .position = 1u << 30,
	    .has_position = true,
	    .was_there = true,
	    .known = 4096};
	const struct change answered = {.appends = &sent};
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(outcomes); i++) {
		struct append got = {0};
		const struct change asked = {.appends = &got};
		struct buf b = {0};
		enum err e;

		forward_msg_encode_answer(&b, &answered, outcomes[i]);
		assert_int_equal(
		    forward_msg_decode_answer(buf_slice(&b), &asked, &e),
		    ERR_OK);
		assert_int_equal(e, outcomes[i]);
		assert_int_equal(got.first, 3);
		assert_int_equal(got.last, 2);
		assert_int_equal(got.current, -1);
		assert_true(got.position == 1u << 30 && got.has_position);
		assert_false(got.was_allowed);
		assert_true(got.was_there && got.known == 4096);
		assert_int_equal(
		    forward_msg_decode_answer(slice(b.p, b.n - 1), &asked, &e),
		    ERR_CORRUPT);
		buf_fini(&b);
	}
}

/* An error of the inside is one of the master's to the others. */
static void
no_error_of_the_inside_travels(void **state)
{
	const struct change none = {.appends = &(struct append){0}};
	struct buf b = {0};
	enum err e;

	(void)state;
	forward_msg_encode_answer(&b, &none, ERR_RECOVERY);
	assert_int_equal(
	    forward_msg_decode_answer(buf_slice(&b), &none, &e), ERR_OK);
	assert_int_equal(e, ERR_IO);
	buf_fini(&b);
}

/* Workers use an error as an index into tables, so no other may get through. */
static void
only_known_outcomes_are_read(void **state)
{
	static const enum err by_number[] = {ERR_OK, ERR_DENIED,
	    ERR_WRONG_VERSION, ERR_DELETED, ERR_TOO_LARGE, ERR_INVALID,
	    ERR_BUSY, ERR_UNAVAILABLE, ERR_DISK_FULL, ERR_NO_MEMORY, ERR_IO,
	    ERR_CORRUPT, ERR_NOT_MASTER, ERR_NO_MASTER, ERR_NOT_ACKED,
	    ERR_BEHIND, ERR_NO_EVENT, ERR_TAKEN, ERR_GROUP_FULL,
	    ERR_GROUP_SETTINGS, ERR_TOO_COMPLEX};
	const struct change c = {.appends = &(struct append){0}};
	struct buf b = {0};
	enum err e;
	size_t n;

	(void)state;
	forward_msg_encode_answer(&b, &c, ERR_OK);
	for (n = 0; n <= UINT8_MAX; n++) {
		b.p[2] = (char)n; /* after the version and the kind */
		assert_int_equal(
		    forward_msg_decode_answer(buf_slice(&b), &c, &e),
		    n < ARRAY_SIZE(by_number) ? ERR_OK : ERR_CORRUPT);
		if (n < ARRAY_SIZE(by_number))
			assert_int_equal(e, by_number[n]);
	}
	buf_fini(&b);
}

/* The sample's append, and a condition. */
static void
make_list(struct sample *s, struct append *condition)
{
	*condition = (struct append){.kind = APPEND_CONDITION,
	    .stream = slice_str("customer-7"),
	    .expected = 12,
	    .who = s->who};
	s->a.next = condition;
	buf_reset(&s->message);
	forward_msg_encode(&s->message, &s->change);
}

static void
a_list_of_appends_arrives_whole_or_not_at_all(void **state)
{
	struct sample *s = *state;
	struct forward_request *f;
	struct append condition, *a;
	size_t n;

	make_list(s, &condition);
	for (n = 0; n < s->message.n; n++)
		expect_corrupt(slice(s->message.p, n));
	assert_int_equal(
	    forward_msg_decode(&f, buf_slice(&s->message)), ERR_OK);
	a = f->change.appends;
	assert_true(slice_is(a->stream, "order-42") && a->n == 2);
	a = a->next;
	assert_true(slice_is(a->stream, "customer-7"));
	assert_int_equal(a->kind, APPEND_CONDITION);
	assert_int_equal(a->expected, 12);
	assert_true(slice_is(identity_login(a->who), "ann"));
	assert_null(a->next);
	forward_request_free(&f);
}

static void
a_deletion_is_no_part_of_a_list(void **state)
{
	struct sample *s = *state;
	struct append condition;

	make_list(s, &condition);
	condition.kind = APPEND_HARD_DELETE;
	buf_reset(&s->message);
	forward_msg_encode(&s->message, &s->change);
	expect_corrupt(buf_slice(&s->message));
}

static void
each_append_of_a_list_has_its_answer(void **state)
{
	struct append sent[2] = {{.first = 3, .outcome = ERR_OK},
	    {.current = 13, .outcome = ERR_WRONG_VERSION}};
	struct append got[2] = {{.n = 0}, {.n = 0}};
	const struct change answered = {.appends = sent},
			    asked = {.appends = got};
	struct buf b = {0};
	enum err e;
	size_t n;

	(void)state;
	sent[0].next = &sent[1];
	got[0].next = &got[1];
	forward_msg_encode_answer(&b, &answered, ERR_WRONG_VERSION);
	for (n = 0; n < b.n; n++)
		assert_int_equal(
		    forward_msg_decode_answer(slice(b.p, n), &asked, &e),
		    ERR_CORRUPT);
	assert_int_equal(
	    forward_msg_decode_answer(buf_slice(&b), &asked, &e), ERR_OK);
	assert_int_equal(e, ERR_WRONG_VERSION);
	assert_int_equal(got[0].first, 3);
	assert_int_equal(got[0].outcome, ERR_OK);
	assert_int_equal(got[1].current, 13);
	assert_int_equal(got[1].outcome, ERR_WRONG_VERSION);
	buf_fini(&b);
}

/* It finds no request that it knows, and answers as for an append. */
static void
a_master_that_does_not_understand_is_not_available(void **state)
{
	const struct change none = {.appends = NULL};
	struct append list[2] = {{.next = &list[1]}, {.n = 0}};
	struct task t = {.kind = TASK_ACK};
	const struct change changes[] = {{.appends = list}, {.tasks = &t}};
	struct buf b = {0};
	enum err e;
	size_t i;

	(void)state;
	forward_msg_encode_answer(&b, &none, ERR_CORRUPT);
	for (i = 0; i < ARRAY_SIZE(changes); i++)
		assert_int_equal(
		    forward_msg_decode_answer(buf_slice(&b), &changes[i], &e),
		    ERR_UNAVAILABLE);
	buf_fini(&b);
}

/* Send an erasure of this event and one more.  Returns what decoding does. */
static enum err
send_erasure(struct erasure_item item, size_t cut)
{
	struct append a = {
	    .kind = APPEND_EMPTY, .stream = slice_str(ERASURE_STREAM)};
	const struct erasure er = {{{slice_str("a"), 1}, item}, 2};
	struct forward_request *f;
	struct buf b = {0};
	enum err e;

	forward_msg_encode(&b, &(struct change){.appends = &a, .erasure = &er});
	if ((e = forward_msg_decode(&f, slice(b.p, b.n - cut))) == ERR_OK) {
		assert_int_equal(f->change.erasure->n, 2);
		assert_int_equal(
		    f->change.erasure->items[1].number, item.number);
		assert_true(
		    slice_eq(f->change.erasure->items[1].stream, item.stream));
	}
	forward_request_free(&f);
	buf_fini(&b);
	return e;
}

static void
an_erasure_arrives_only_whole_and_of_ordinary_events(void **state)
{
	const struct erasure_item good = {slice_str("b"), 7},
				  bad[] = {{slice_str("$user-admin"), 0},
				      {slice_str(""), 0}, {slice_str("b"), -1},
				      {slice_str("b"), EVENT_NUMBER_TOMB}};
	size_t i;

	(void)state;
	assert_int_equal(send_erasure(good, 0), ERR_OK);
	assert_int_equal(send_erasure(good, 1), ERR_CORRUPT);
	for (i = 0; i < ARRAY_SIZE(bad); i++)
		assert_int_equal(send_erasure(bad[i], 0), ERR_CORRUPT);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(
		an_append_arrives_as_it_was_sent, sample_make, sample_free),
	    cmocka_unit_test(a_deletion_of_anybody_arrives),
	    cmocka_unit_test_setup_teardown(
		a_message_cut_short_or_longer_is_refused, sample_make,
		sample_free),
	    cmocka_unit_test_setup_teardown(
		a_wrong_byte_never_does_harm, sample_make, sample_free),
	    cmocka_unit_test_setup_teardown(
		what_breaks_a_rule_is_refused, sample_make, sample_free),
	    cmocka_unit_test_setup_teardown(
		a_rank_beyond_32_bits_is_refused, sample_make, sample_free),
	    cmocka_unit_test(an_answer_arrives_as_it_was_sent),
	    cmocka_unit_test(no_error_of_the_inside_travels),
	    cmocka_unit_test(only_known_outcomes_are_read),
	    cmocka_unit_test_setup_teardown(
		a_list_of_appends_arrives_whole_or_not_at_all, sample_make,
		sample_free),
	    cmocka_unit_test_setup_teardown(
		a_deletion_is_no_part_of_a_list, sample_make, sample_free),
	    cmocka_unit_test(
		an_erasure_arrives_only_whole_and_of_ordinary_events),
	    cmocka_unit_test(each_append_of_a_list_has_its_answer),
	    cmocka_unit_test(
		a_master_that_does_not_understand_is_not_available),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
