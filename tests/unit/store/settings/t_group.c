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
	struct group_settings s;
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(wrong); i++) {
		struct group_json t = {.json = slice_str(wrong[i])};

		assert_int_equal(group_settings_parse(&s, &t), ERR_INVALID);
		assert_true(strlen(t.why) > 10);
	}
}

static void
settings_survive_being_written(void **state)
{
	unsigned char raw[GROUP_SETTINGS_SIZE];
	struct group_json t = {
	    .json = slice_str("{\"startFrom\": -3, \"MAXRETRYCOUNT\": 0, "
			      "\"namedConsumerStrategy\": \"\", "
			      "\"acl\": [\"a\", \"b\"], \"other\": 1}")};
	struct group_settings s, back;
	size_t n;

	(void)state;
	assert_int_equal(group_settings_parse(&s, &t), ERR_OK);
	n = group_settings_encode(raw, &s);
	assert_int_equal(group_settings_decode(&back, slice(raw, n)), ERR_OK);
	assert_memory_equal(s.numbers, back.numbers, sizeof(s.numbers));
	assert_int_equal(back.numbers[GROUP_START], -3);
	assert_int_equal(back.numbers[GROUP_RETRIES], 0);
	assert_int_equal(back.strategy, GROUP_TO_SINGLE);
	assert_true(slice_is(group_settings_acl(&back), "[\"a\", \"b\"]"));
}

/* Such versions mistake a strategy that they do not know for damage. */
static void
versions_without_filters_refuse_settings_that_have_one(void **state)
{
	unsigned char raw[GROUP_SETTINGS_SIZE];
	struct group_json t = {
	    .json = slice_str("{\"startFrom\": 0, \"acl\": \"ann\", "
			      "\"filter\": {\"type\": \"a, b\"}}")};
	struct group_settings s, back;
	struct slice rest;
	uint64_t number;
	unsigned int i;

	(void)state;
	assert_int_equal(group_settings_parse(&s, &t), ERR_OK);
	rest = slice(raw, group_settings_encode(raw, &s));
	assert_int_equal(group_settings_decode(&back, rest), ERR_OK);
	assert_true(
	    slice_is(group_settings_filter(&back), "{\"type\":\"a, b\"}"));
	assert_true(slice_is(group_settings_acl(&back), "\"ann\""));
	assert_true(group_settings_valid(&back));
	for (i = 0; i <= GROUP_SETTINGS; i++)
		assert_true(varint_take(&rest, &number));
	assert_true(number > GROUP_STRATEGIES);
	back.filter[2] = '?';
	assert_false(group_settings_valid(&back));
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
