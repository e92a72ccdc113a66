#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/array_size.h"
#include "store/events/filter.h"

static bool
accepts(const char *list, const char *name)
{
	struct filter_list l;

	assert_true(filter_list_set(&l, slice_str(list)));
	return filter_accepts(&l, slice_str(name));
}

static void
names_match_whole_or_by_their_beginning(void **state)
{
	(void)state;
	assert_true(accepts("a,b", "a"));
	assert_true(accepts("a,b", "b"));
	assert_false(accepts("a,b", "ab"));
	assert_false(accepts("order", "order-1"));
	assert_false(accepts("order-1", "order"));
	assert_true(accepts("order-*", "order-1"));
	assert_true(accepts("order-*", "order-"));
	assert_false(accepts("order-*", "order"));
	assert_true(accepts("x,*", "anything"));
	assert_true(accepts("", "anything"));
}

static void
a_comma_may_belong_to_a_name(void **state)
{
	static const char both[] = "a,b\0c";
	struct filter_list l;

	(void)state;
	assert_true(accepts("Shop.Paid, Shop,x", "Shop.Paid, Shop"));
	assert_true(accepts("Shop.Paid, Shop,x", "x"));
	assert_false(accepts("Shop.Paid, Shop,x", "Shop.Paid"));
	assert_true(accepts("D`2[[A, m],[B, m]]", "D`2[[A, m],[B, m]]"));
	assert_true(accepts("a,b", "a,b"));
	assert_true(filter_list_set(&l, slice(both, sizeof(both) - 1)));
	assert_true(filter_accepts(&l, slice_str("a,b")));
	assert_true(filter_accepts(&l, slice_str("c")));
	assert_false(filter_accepts(&l, slice_str("a")));
}

static void
a_list_has_no_empty_name_and_an_end(void **state)
{
	static const char *const wrong[] = {",", "a,", ",a", "a,,b"};
	char text[FILTER_MAX + 1];
	struct filter_list l;
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(wrong); i++)
		assert_false(filter_list_set(&l, slice_str(wrong[i])));
	memset(text, 'a', sizeof(text));
	assert_true(filter_list_set(&l, slice(text, FILTER_MAX)));
	assert_false(filter_list_set(&l, slice(text, FILTER_MAX + 1)));
}

static void
a_time_may_lack_its_end(void **state)
{
	static const struct {
		const char *text;
		int64_t ticks; /* -1: it is none */
	} cases[] = {
	    {"2013-06-29", 13724640000000000},
	    {"2013-06-29T08:00:00Z", 13724928000000000},
	    {"2013-06-29T08:00:00.1Z", 13724928001000000},
	    {"2013-06-29T08:00:00.0000001Z", 13724928000000001},
	    {"2013-06-29T10:00:00+02:00", 13724928000000000},
	    {"2013-06-29T08:00:00", -1},
	    {"2013-06-29T08:00:00.Z", -1},
	    {"2013-06-29T08:00Z", 13724928000000000},
	    {"2013-06-29Z", -1},
	    {"2013-06-31", -1},
	    {"1969-12-31", -1},
	    {"2013-06-29T08:00:00.00000001Z", 13724928000000000},
	    {"", -1},
	};
	int64_t ticks;
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		assert_int_equal(
		    filter_since_parse(&ticks, slice_str(cases[i].text)),
		    cases[i].ticks >= 0);
		if (cases[i].ticks >= 0)
			assert_int_equal(ticks, cases[i].ticks);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(names_match_whole_or_by_their_beginning),
	    cmocka_unit_test(a_comma_may_belong_to_a_name),
	    cmocka_unit_test(a_list_has_no_empty_name_and_an_end),
	    cmocka_unit_test(a_time_may_lack_its_end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
