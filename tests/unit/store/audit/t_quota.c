#include "config.h"

#include <jansson.h>

#include "store/audit/quota.h"
#include "tests/unit/fixtures/store.h"

#define BURST    3
#define INTERVAL AUDIT_QUOTA_INTERVAL_MS

static struct audit_quota quota = {.burst = BURST,
    .max_kinds = 4,
    .max_kinds_per_client = 2,
    .mutex = {.lock = PTHREAD_MUTEX_INITIALIZER}};

/* How many of 100 tries at an account are admitted. */
static int
flood(const char *client, const char *account, int64_t now)
{
	json_t *kind = json_pack("{ss ss}", "account", account, "from", client);
	json_t *broader = json_pack("{ss}", "account", account);
	const struct audit_claim claim = {slice_str(client), kind, broader};
	int i, admitted = 0;

	for (i = 0; i < 100; i++)
		admitted += audit_quota_admit(&quota, &claim, now);
	json_decref(kind);
	json_decref(broader);
	return admitted;
}

static void
assert_collects(int64_t now, const char *wanted)
{
	json_t *counts = audit_quota_collect(&quota, now);
	json_t *parsed = json_loads(wanted, 0, NULL);

	assert_true(json_equal(counts, parsed));
	json_decref(counts);
	json_decref(parsed);
}

static int
empty_quota(void **state)
{
	(void)state;
	json_decref(audit_quota_collect(&quota, INT64_MAX));
	return quota.kinds == NULL ? 0 : -1;
}

static void
a_burst_is_followed_by_a_record_and_a_count_per_interval(void **state)
{
	(void)state;
	assert_int_equal(flood("a", "ann", 1), BURST);
	assert_collects(INTERVAL, "[]");
	assert_int_equal(flood("a", "ann", INTERVAL), 0);
	assert_collects(INTERVAL + 1,
	    "[{\"account\": \"ann\", \"from\": \"a\", \"count\": 197}]");
	assert_int_equal(flood("a", "ann", INTERVAL + 1), 1);
}

static void
nothing_piles_up_without_a_collection(void **state)
{
	(void)state;
	assert_int_equal(flood("a", "ann", 1), BURST);
	assert_int_equal(flood("a", "ann", 100 * INTERVAL), 0);
	assert_int_equal(flood("a", "bob", 100 * INTERVAL), BURST);
}

static void
a_client_with_many_kinds_leaves_room_for_others(void **state)
{
	(void)state;
	assert_int_equal(
	    flood("a", "ann", 1) + flood("a", "bob", 1), 2 * BURST);
	assert_int_equal(flood("a", "cat", 1) + flood("a", "dan", 1), 2);
	assert_int_equal(flood("b", "cat", 1), BURST);
}

static void
many_clients_share_the_broader_kind(void **state)
{
	char client[] = "a";
	int admitted = 0;

	(void)state;
	for (; client[0] <= 'z'; client[0]++)
		admitted += flood(client, "ann", 1);
	assert_int_equal(admitted, 4 * BURST + 1);
	assert_int_equal(flood("z", "admin", 1), 1);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_teardown(
		a_burst_is_followed_by_a_record_and_a_count_per_interval,
		empty_quota),
	    cmocka_unit_test_teardown(
		nothing_piles_up_without_a_collection, empty_quota),
	    cmocka_unit_test_teardown(
		a_client_with_many_kinds_leaves_room_for_others, empty_quota),
	    cmocka_unit_test_teardown(
		many_clients_share_the_broader_kind, empty_quota),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
