#include "config.h"

#include "lib/array_size.h"
#include "store/events/index_rule.h"
#include "tests/unit/fixtures/store.h"

static const struct {
	const char *metadata, *id;
	bool lacks_quotes;
} cases[] = {
    {"", "", false},
    {"{\"$a\":1,\"$\":2}", "", false},
    {"{\"$a\":1,\"$correlationId\":\"x\"}", "x", false},
    {"{\"$correlationId\": \"x\"}", "x", false},
    {"{\"$correlationId\" :\n\"x\"}", "x", false},
    {"{\"$correlationId\":7}", "7", true},
    {"{\"$correlationId\": true}", "True", true},
    {"{\"a\":{\"$correlationId\":\"x\"},\"$correlationId\":7}", "7", true},
    {"{\"$correlationId", "", false},
};

static void
a_correlation_id_is_found_however_it_is_written(void **state)
{
	const struct index_rule rule = {.kind = INDEX_CORRELATION};
	struct buf id = {0};
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		buf_reset(&id);
		assert_int_equal(index_rule_correlation(
				     &rule, slice_str(cases[i].metadata), &id),
		    cases[i].lacks_quotes);
		assert_true(slice_is(buf_slice(&id), cases[i].id));
	}
	buf_fini(&id);
}

static void
the_quick_check_misses_no_id_without_quotes(void **state)
{
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++)
		if (cases[i].lacks_quotes)
			assert_true(index_rule_may_lack_quotes(
			    slice_str(cases[i].metadata)));
	assert_false(index_rule_may_lack_quotes(slice_str(cases[2].metadata)));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_correlation_id_is_found_however_it_is_written),
	    cmocka_unit_test(the_quick_check_misses_no_id_without_quotes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
