#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "store/write/append.h"
#include "store/write/interleave.h"

#define EVENTS 3 /* of each of the two appends */

/* The events of the first append are a, b, c; those of the second x, y, z. */
static void
assert_order(const char *second, const uint32_t ordinals[2 * EVENTS],
    const char *expected)
{
	struct new_event events[2 * EVENTS];
	struct append other = {.stream = slice_str(second),
	    .events = events + EVENTS,
	    .n = EVENTS};
	struct append list = {.stream = slice_str("first"),
	    .events = events,
	    .n = EVENTS,
	    .next = &other};
	char order[2 * EVENTS + 1] = "", *to = order;
	struct interleaved *parts;
	size_t i, k, n;

	for (i = 0; i < 2 * EVENTS; i++)
		events[i] = (struct new_event){.rank = ordinals[i]};
	assert_int_equal(interleave(&list, &parts, &n), ERR_OK);
	for (i = 0; i < n; i++)
		for (k = parts[i].from; k < parts[i].from + parts[i].n; k++)
			*to++ = (parts[i].append == &list ? "abc" : "xyz")[k];
	assert_string_equal(order, expected);
	free(parts);
}

static void
events_follow_their_ordinals(void **state)
{
	(void)state;
	assert_order("second", (uint32_t[]){2, 3, 6, 1, 4, 5}, "xabyzc");
	assert_order("$$first", (uint32_t[]){1, 3, 5, 2, 4, 6}, "axbycz");
}

static void
without_ordinals_metastreams_come_first_and_then_the_list(void **state)
{
	const uint32_t none[2 * EVENTS] = {0};

	(void)state;
	assert_order("second", none, "abcxyz");
	assert_order("$$first", none, "xyzabc");
}

static void
no_ordinals_reorder_a_stream(void **state)
{
	(void)state;
	assert_order(
	    "second", (uint32_t[]){UINT32_MAX, 0, 1, 7, 9, 2}, "xyzabc");
	assert_order("second", (uint32_t[]){5, 1, 9, 6, 6, 0}, "abxyzc");
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(events_follow_their_ordinals),
	    cmocka_unit_test(
		without_ordinals_metastreams_come_first_and_then_the_list),
	    cmocka_unit_test(no_ordinals_reorder_a_stream),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
