#include "config.h"

#include <string.h>

#include "lib/array_size.h"
#include "lib/varint.h"
#include "store/settings/group.h"
#include "tests/unit/fixtures/store.h"

static void
settings_that_cannot_be_are_refused(void **state)
{
	static const char *const wrong[] = {"{\"bufferSize\":", "[]",
	    "{\"bufferSize\": \"many\"}", "{\"bufferSize\": 0}",
	    "{\"bufferSize\": 20}", "{\"maxRetryCount\": -1}",
	    "{\"maxRetryCount\": 1.5}", "{\"resolveLinktos\": 1}",
	    "{\"namedConsumerStrategy\": \"Fancy\"}", "{\"acl\": 7}",
	    "{\"messageTimeoutMilliseconds\": 99999999999}"};
	struct subscription_settings s;
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(wrong); i++) {
		struct subscription_text t = {.json = slice_str(wrong[i])};

		assert_int_equal(
		    subscription_settings_read(&s, &t), ERR_INVALID);
		assert_true(strlen(t.why) > 10);
	}
}

static void
settings_survive_being_written(void **state)
{
	unsigned char raw[SUBSCRIPTION_SETTINGS_SIZE];
	struct subscription_text t = {
	    .json = slice_str("{\"startFrom\": -3, \"MAXRETRYCOUNT\": 0, "
			      "\"namedConsumerStrategy\": \"\", "
			      "\"acl\": [\"a\", \"b\"], \"other\": 1}")};
	struct subscription_settings s, back;
	size_t n;

	(void)state;
	assert_int_equal(subscription_settings_read(&s, &t), ERR_OK);
	n = subscription_settings_encode(raw, &s);
	assert_int_equal(
	    subscription_settings_decode(&back, slice(raw, n)), ERR_OK);
	assert_memory_equal(s.numbers, back.numbers, sizeof(s.numbers));
	assert_int_equal(back.numbers[SUBSCRIPTION_START], -3);
	assert_int_equal(back.numbers[SUBSCRIPTION_RETRIES], 0);
	assert_int_equal(back.strategy, SUBSCRIPTION_TO_SINGLE);
	assert_true(
	    slice_is(subscription_settings_acl(&back), "[\"a\", \"b\"]"));
}

/* Such versions take a strategy that they do not know for damage. */
static void
versions_without_filters_refuse_settings_that_have_one(void **state)
{
	unsigned char raw[SUBSCRIPTION_SETTINGS_SIZE];
	struct subscription_text t = {
	    .json = slice_str("{\"startFrom\": 0, \"acl\": \"ann\", "
			      "\"filter\": {\"type\": \"a, b\"}}")};
	struct subscription_settings s, back;
	struct slice rest;
	uint64_t number;
	unsigned int i;

	(void)state;
	assert_int_equal(subscription_settings_read(&s, &t), ERR_OK);
	rest = slice(raw, subscription_settings_encode(raw, &s));
	assert_int_equal(subscription_settings_decode(&back, rest), ERR_OK);
	assert_true(slice_is(
	    subscription_settings_filter(&back), "{\"type\":\"a, b\"}"));
	assert_true(slice_is(subscription_settings_acl(&back), "\"ann\""));
	assert_true(subscription_settings_fit(&back));
	for (i = 0; i <= SUBSCRIPTION_SETTINGS; i++)
		assert_true(varint_take(&rest, &number));
	assert_true(number > SUBSCRIPTION_STRATEGIES);
	back.filter[2] = '?';
	assert_false(subscription_settings_fit(&back));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(settings_that_cannot_be_are_refused),
	    cmocka_unit_test(settings_survive_being_written),
	    cmocka_unit_test(
		versions_without_filters_refuse_settings_that_have_one),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
