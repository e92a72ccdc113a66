/* Appends in messages, and what comes of messages that are none. */
#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/identity.h"
#include "store/events/page.h"
#include "store/process/ipc/forward_fields.h"
#include "store/process/ipc/forward_msg.h"
#include "store/process/ipc/forward_reply.h"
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
	static uint8_t zeros[IDENTITY_MAX_SIZE + 1];
	ProtobufCMessageUnknownField unknown = {
	    .tag = 99, .len = 1, .data = zeros};
	struct sample *s = *state;
	struct page *pg = page_new();
	Pb__Forward *m =
	    protobuf_read(&pb__forward__descriptor, buf_slice(&s->message), pg);
	Pb__Forward__Append wrong[10];
	size_t i;

	for (i = 0; i < ARRAY_SIZE(wrong); i++)
		wrong[i] = *m->appends[0];
	wrong[0].kind = APPEND_EMPTY + 1;
	wrong[0].n_records = wrong[0].n_ranks = 0;
	wrong[1].kind = APPEND_SOFT_DELETE; /* which has no events */
	wrong[2].n_records = wrong[2].n_ranks = 0;
	wrong[3].n_ranks = 1;
	wrong[4].stream.len = 0;
	wrong[5].who.len = 0;
	wrong[6].who = (ProtobufCBinaryData){sizeof(zeros), zeros};
	wrong[7].deletion.len--;
	wrong[8].records = (ProtobufCBinaryData[]){{1, zeros}, {1, zeros}};
	wrong[9].base.unknown_fields = &unknown;
	wrong[9].base.n_unknown_fields = 1;
	for (i = 0; i < ARRAY_SIZE(wrong); i++) {
		m->appends[0] = &wrong[i];
		buf_reset(&s->message);
		protobuf_add_bare(&s->message, &m->base);
		expect_corrupt(buf_slice(&s->message));
	}
	page_free(&pg);
}

static void
a_million_empty_appends_get_no_memory(void **state)
{
	struct sample *s = *state;
	struct forward_request *f;
	int i;

	for (i = 0; i < 1000000; i++)
		buf_add(&s->message, "\x0a\x00", 2);
	assert_int_equal(
	    forward_msg_decode(&f, buf_slice(&s->message)), ERR_NO_MEMORY);
	forward_request_free(&f);
}

/* They take more than a page's usual limit. */
static void
a_million_of_the_smallest_events_arrive(void **state)
{
	struct new_event smallest = make_event("t", "");
	struct sample *s = *state;
	struct forward_request *f;
	size_t i;

	s->a.n = 1100000;
	s->a.events = xcalloc(s->a.n, sizeof(smallest));
	for (i = 0; i < s->a.n; i++)
		s->a.events[i] = smallest;
	s->a.events[s->a.n - 1].rank = UINT32_MAX;
	buf_reset(&s->message);
	forward_msg_encode(&s->message, &s->change);
	assert_int_equal(
	    forward_msg_decode(&f, buf_slice(&s->message)), ERR_OK);
	assert_int_equal(
	    f->change.appends->events[s->a.n - 1].rank, UINT32_MAX);
	forward_request_free(&f);
	free(s->a.events);
	new_event_fini(&smallest);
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

		forward_reply_encode(&b, &answered, outcomes[i]);
		assert_int_equal(
		    forward_reply_decode(buf_slice(&b), &asked, &e), ERR_OK);
		assert_int_equal(e, outcomes[i]);
		assert_int_equal(got.first, 3);
		assert_int_equal(got.last, 2);
		assert_int_equal(got.current, -1);
		assert_true(got.position == 1u << 30 && got.has_position);
		assert_false(got.was_allowed);
		assert_true(got.was_there && got.known == 4096);
		assert_int_equal(
		    forward_reply_decode(slice(b.p, b.n - 1), &asked, &e),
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
	forward_reply_encode(&b, &none, ERR_RECOVERY);
	assert_int_equal(
	    forward_reply_decode(buf_slice(&b), &none, &e), ERR_OK);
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
	    ERR_GROUP_SETTINGS, ERR_TOO_COMPLEX, ERR_OFFLOADED, ERR_READ_ONLY};
	const struct change c = {.appends = &(struct append){0}};
	struct buf b = {0};
	enum err e;
	size_t n;

	(void)state;
	forward_reply_encode(&b, &c, ERR_OK);
	for (n = 0; n <= UINT8_MAX; n++) {
		b.p[b.n - 1] = (char)(n + 1);
		assert_int_equal(forward_reply_decode(buf_slice(&b), &c, &e),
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
	forward_reply_encode(&b, &answered, ERR_WRONG_VERSION);
	for (n = 0; n < b.n; n++)
		assert_int_equal(
		    forward_reply_decode(slice(b.p, n), &asked, &e),
		    ERR_CORRUPT);
	assert_int_equal(
	    forward_reply_decode(buf_slice(&b), &asked, &e), ERR_OK);
	assert_int_equal(e, ERR_WRONG_VERSION);
	assert_int_equal(got[0].first, 3);
	assert_int_equal(got[0].outcome, ERR_OK);
	assert_int_equal(got[1].current, 13);
	assert_int_equal(got[1].outcome, ERR_WRONG_VERSION);
	buf_fini(&b);
}

static void
a_master_that_does_not_understand_is_not_available(void **state)
{
	struct append list[2] = {{.next = &list[1]}, {.n = 0}};
	struct task t = {.kind = TASK_ACK};
	const struct change changes[] = {{.appends = list}, {.tasks = &t}};
	struct buf b = {0};
	enum err e;
	size_t i;

	(void)state;
	forward_reply_end(&b, ERR_CORRUPT);
	for (i = 0; i < ARRAY_SIZE(changes); i++)
		assert_int_equal(
		    forward_reply_decode(buf_slice(&b), &changes[i], &e),
		    ERR_UNAVAILABLE);
	buf_fini(&b);
}

/* Send an erasure of this event and one more.  Returns what decoding does. */
static enum err
send_erasure(struct erasure_item item, size_t cut)
{
	struct append a = {
	    .kind = APPEND_EMPTY, .stream = slice_str(ERASURE_STREAM)};
	const struct erasure er = {
	    {{.stream = slice_str("a"), .number = 1}, item}, 2};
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
		assert_true(
		    slice_eq(f->change.erasure->items[1].fields, item.fields));
	}
	forward_request_free(&f);
	buf_fini(&b);
	return e;
}

static void
an_erasure_arrives_only_whole_and_of_ordinary_events(void **state)
{
	const struct erasure_item good = {slice_str("b"), 7,
				      slice_str("[\"/a\"]")},
				  bad[] = {{.stream = slice_str("$user-admin")},
				      {.stream = slice_str("")},
				      {.stream = slice_str("b"), .number = -1},
				      {.stream = slice_str("b"),
					  .number = EVENT_NUMBER_TOMB},
				      {.stream = slice_str("b"),
					  .fields = slice_str("[\"a\"]")}};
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
		a_million_empty_appends_get_no_memory, sample_make,
		sample_free),
	    cmocka_unit_test_setup_teardown(
		a_million_of_the_smallest_events_arrive, sample_make,
		sample_free),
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
