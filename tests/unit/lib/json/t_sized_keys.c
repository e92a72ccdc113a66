#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/array_size.h"
#include "lib/json/sized_keys.h"
#include "lib/slice.h"

static void
no_two_keys_are_taken_for_one(void **state)
{
	const struct slice keys[] = {{"", 0}, {"a", 1}, {"a\0", 2}, {"a\0b", 3},
	    {"a\xc0", 2}, {"a\xc0\x80", 3}, {"a\xc0\x81", 3}};
	json_t *object = json_object();
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(keys); i++)
		sized_key_set_any(object, keys[i].p, keys[i].n,
		    json_integer((json_int_t)i + 1));
	for (i = 0; i < ARRAY_SIZE(keys); i++) {
		assert_int_equal(json_integer_value(sized_key_get(
				     object, keys[i].p, keys[i].n)),
		    i + 1);
		assert_int_equal(
		    sized_key_delete(object, keys[i].p, keys[i].n), 0);
		assert_null(sized_key_get(object, keys[i].p, keys[i].n));
	}
	json_decref(object);
}

static void
text_stays_as_it_is_and_other_bytes_can_be_refused(void **state)
{
	json_t *object = json_object();

	(void)state;
	assert_int_equal(
	    sized_key_set(object, "caf\xc3\xa9s", 5, json_true()), 0);
	assert_non_null(json_object_get(object, "caf\xc3\xa9"));
	assert_int_equal(sized_key_set(object, "\xff", 1, json_integer(1)), -1);
	assert_int_equal(json_object_size(object), 1);
	json_decref(object);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(no_two_keys_are_taken_for_one),
	    cmocka_unit_test(
		text_stays_as_it_is_and_other_bytes_can_be_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
