#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/identity.h"
#include "store/access/login_conflict.h"
#include "store/write/refusal.h"
#include "tests/unit/fixtures/store.h"

#define STREAMS 60
#define ROUNDS  3000

struct question {
	const char *stream;
	char why[LOGIN_CONFLICT_WHY_SIZE];
};

static enum err
ask(struct txn *tx, void *arg)
{
	struct question *q = arg;

	return login_conflict_check(tx, slice_str(q->stream), q->why);
}

static enum err
check(void **state, const char *stream, char why[LOGIN_CONFLICT_WHY_SIZE])
{
	struct question q = {.stream = stream};
	enum err e = fixture_run(*state, TXN_READ, ask, &q);

	memcpy(why, q.why, sizeof(q.why));
	return e;
}

static void
the_one_that_is_there_is_named(void **state)
{
	char why[LOGIN_CONFLICT_WHY_SIZE];

	fixture_post(*state, "$user-Ann Other", EXPECT_ANY, "a");
	assert_int_equal(check(state, "$user-Ann Other", why), ERR_OK);
	assert_int_equal(check(state, "$user-ann", why), ERR_OK);
	assert_int_equal(check(state, "$user-ann other 2", why), ERR_OK);
	assert_int_equal(check(state, "$user-ANN otheR", why), ERR_TAKEN);
	assert_string_equal(why,
	    "The account \"Ann Other\" already exists: logins that differ "
	    "only in case would have the same permissions.");
}

static void
a_deleted_one_is_none(void **state)
{
	char why[LOGIN_CONFLICT_WHY_SIZE];

	fixture_post(*state, "$user-bob", EXPECT_ANY, "a");
	fixture_post(*state, "$user-eve", EXPECT_ANY, "a");
	fixture_describe(*state, "$user-dan", "{}");
	assert_int_equal(check(state, "$user-BOB", why), ERR_TAKEN);
	fixture_delete(*state, "$user-bob", APPEND_SOFT_DELETE, EXPECT_ANY);
	fixture_delete(*state, "$user-eve", APPEND_HARD_DELETE, EXPECT_ANY);
	assert_int_equal(check(state, "$user-BOB", why), ERR_OK);
	assert_int_equal(check(state, "$user-EVE", why), ERR_OK);
	assert_int_equal(check(state, "$user-DAN", why), ERR_OK);
}

/* Of 1 to 5 characters, which stand before, between and behind the letters. */
static void
make_login(char *stream)
{
	static const char some[] = "aAbBzZ1_~";
	size_t i, n = 1 + (size_t)rand() % 5;

	memcpy(stream, "$user-", 6);
	for (i = 0; i < n; i++)
		stream[6 + i] = some[(size_t)rand() % (sizeof(some) - 1)];
	stream[6 + n] = '\0';
}

static void
each_is_found_among_many(void **state)
{
	char streams[STREAMS][16], one[16], why[LOGIN_CONFLICT_WHY_SIZE];
	size_t i, k, found = 0;
	enum err expected;

	srand(7);
	for (i = 0; i < STREAMS; i++) {
		make_login(streams[i]);
		if (fixture_post(*state, streams[i], EXPECT_ANY, "a").outcome !=
		    ERR_OK)
			streams[i][0] = '\0';
	}
	fixture_post(*state, "$user.", EXPECT_ANY, "a");
	for (i = 0; i < ROUNDS; i++) {
		make_login(one);
		expected = ERR_OK;
		for (k = 0; k < STREAMS; k++)
			if (strcasecmp(one, streams[k]) == 0 &&
			    strcmp(one, streams[k]) != 0)
				expected = ERR_TAKEN;
		assert_int_equal(check(state, one, why), expected);
		found += expected == ERR_TAKEN;
	}
	assert_in_range(found, ROUNDS / 20, ROUNDS / 2);
}

static enum err
post(void **state, const char *stream, const char *ids)
{
	return fixture_post(*state, stream, EXPECT_ANY, ids).outcome;
}

/* Whoever has the right to write there makes an account with its event. */
static void
none_begins_beside_another_by_an_append(void **state)
{
	struct buf why = {0};
	struct append a;

	assert_int_equal(post(state, "$user-Ann", "a"), ERR_OK);
	a = fixture_post(*state, "$user-ANN", EXPECT_ANY, "b");
	assert_int_equal(a.outcome, ERR_INVALID);
	a.n = 0; /* the fixture has not kept its events */
	refusal_explain(&why, &a, a.outcome);
	assert_true(
	    slice_starts(buf_slice(&why), "An account whose login differs"));
	buf_fini(&why);
	assert_string_equal(fixture_ids(*state, "$user-ANN"), "");
	assert_int_equal(post(state, "$user-Ann", "c"), ERR_OK);
	fixture_delete(*state, "$user-Ann", APPEND_SOFT_DELETE, EXPECT_ANY);
	assert_int_equal(post(state, "$user-ANN", "b"), ERR_OK);
	assert_int_equal(post(state, "$user-Ann", "d"), ERR_INVALID);
	assert_string_equal(fixture_ids(*state, "$user-Ann"), "ac");
	assert_int_equal(fixture_faults(*state), 0);
}

/* As an import, or a version before, left them. */
static void
those_that_are_there_go_on(void **state)
{
	struct event ev = {.id = fixture_id('b'), .type = slice_str("t")};
	struct new_event ne;
	struct append a = {.stream = slice_str("$user-ANN"),
	    .who = identity_server(),
	    .expected = EXPECT_NO_STREAM,
	    .must_live = true,
	    .events = &ne,
	    .n = 1};

	assert_int_equal(post(state, "$user-ann", "a"), ERR_OK);
	assert_int_equal(new_event_init(&ne, &ev), ERR_OK);
	assert_int_equal(fixture_write(*state, &a), ERR_OK);
	new_event_fini(&ne);
	assert_int_equal(post(state, "$user-ANN", "c"), ERR_OK);
	assert_int_equal(post(state, "$user-ann", "c"), ERR_OK);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(the_one_that_is_there_is_named),
	    FIXTURE_TEST(a_deleted_one_is_none),
	    FIXTURE_TEST(each_is_found_among_many),
	    FIXTURE_TEST(none_begins_beside_another_by_an_append),
	    FIXTURE_TEST(those_that_are_there_go_on),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
