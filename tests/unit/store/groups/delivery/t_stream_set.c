/* How streams are told apart, also by numbers of older versions. */
#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "store/groups/delivery/stream_set.h"

#define NUMBER(n) (((uint64_t)(n)*2 + 1) * STREAM_SET_OLD + 7)

static void
all_that_were_added_are_there_and_no_others(void **state)
{
	struct stream_set s = {.n = 0};
	unsigned int i;

	(void)state;
	assert_false(stream_set_has(&s, NUMBER(0)));
	for (i = 0; i < 2000; i += 2)
		stream_set_add(&s, NUMBER(i));
	stream_set_add(&s, NUMBER(0));
	for (i = 0; i < 2000; i++) {
		assert_int_equal(stream_set_has(&s, NUMBER(i)), i % 2 == 0);
		assert_int_equal(
		    stream_set_may_have(&s, NUMBER(i)), i % 2 == 0);
	}
	stream_set_fini(&s);
}

static void
a_number_of_an_older_version_may_be_that_of_many(void **state)
{
	struct stream_set s = {.n = 0};

	(void)state;
	stream_set_add(&s, NUMBER(3));
	assert_true(stream_set_may_have(&s, 7));
	assert_false(stream_set_may_have(&s, 8));
	assert_false(stream_set_has(&s, 7));
	stream_set_add(&s, 8);
	assert_true(stream_set_may_have(&s, NUMBER(5) + 1));
	assert_false(stream_set_may_have(&s, NUMBER(5)));
	assert_false(stream_set_has(&s, NUMBER(5) + 1));
	stream_set_fini(&s);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(all_that_were_added_are_there_and_no_others),
	    cmocka_unit_test(a_number_of_an_older_version_may_be_that_of_many),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
