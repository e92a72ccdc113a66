#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/array_size.h"
#include "lib/number_set.h"

#define FIRST ((UINT64_C(1) << 40) - 1000)
#define SPAN  300000

static struct number_set
every_nth(uint64_t step)
{
	struct number_set s = {0};
	uint64_t i;

	for (i = 0; i < SPAN; i += step)
		assert_int_equal(number_set_add(&s, FIRST + i), ERR_OK);
	return s;
}

/* At a step of 16, a range's last number makes it a bitmap. */
static void
it_has_exactly_what_was_added(void **state)
{
	static const uint64_t steps[] = {1, 3, 15, 16, 17, 1000, 140000};
	struct number_set s;
	uint64_t i, k;

	(void)state;
	for (k = 0; k < ARRAY_SIZE(steps); k++) {
		s = every_nth(steps[k]);
		assert_false(number_set_has(&s, FIRST - 1));
		for (i = 0; i <= SPAN; i++)
			assert_int_equal(number_set_has(&s, FIRST + i),
			    i < SPAN && i % steps[k] == 0);
		number_set_fini(&s);
	}
}

static void
dense_numbers_take_about_a_bit_each(void **state)
{
	struct number_set s = every_nth(1);

	(void)state;
	assert_in_range(number_set_bytes(&s), SPAN / 8, SPAN / 6);
	number_set_fini(&s);
}

static void
a_number_out_of_order_is_ignored(void **state)
{
	struct number_set s = every_nth(1000);

	(void)state;
	assert_int_equal(number_set_add(&s, FIRST + 1), ERR_OK);
	assert_false(number_set_has(&s, FIRST + 1));
	assert_true(number_set_has(&s, FIRST + 1000));
	number_set_fini(&s);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(it_has_exactly_what_was_added),
	    cmocka_unit_test(dense_numbers_take_about_a_bit_each),
	    cmocka_unit_test(a_number_out_of_order_is_ignored),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
