#include "config.h"

#include <stdio.h>

#include "lib/array_size.h"
#include "lib/clock.h"
#include "lib/identity.h"
#include "store/events/page.h"
#include "store/read/feed_read.h"
#include "tests/unit/fixtures/store.h"

#define HOUR (INT64_C(3600) * CLOCK_TICKS_PER_S)

static void
expect_beginning(struct fixture *f, const char *stream, int64_t number)
{
	struct feed_read r = {
	    .source = {.name = slice_str(stream), .who = identity_server()},
	    .n = 1,
	    .page = page_new()};

	assert_int_equal(fixture_run(f, TXN_READ, feed_read_run, &r), ERR_OK);
	assert_int_equal(r.begin, number);
	page_free(&r.page);
}

static void
numbers_hide_what_is_before(void **state)
{
	static const struct {
		const char *document;
		int64_t first;
	} cases[] = {
	    {"{}", 0},
	    {"{\"$tb\":4}", 4},
	    {"{\"$maxCount\":2}", 5},
	    {"{\"$maxCount\":2,\"$tb\":6}", 6},
	    {"{\"$tb\":7}", 7},
	    {"{\"$tb\":100}", 7},
	};
	struct fixture *f = *state;
	size_t i;

	fixture_post(f, "numbers", EXPECT_ANY, "abcdefg");
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		fixture_describe(f, "numbers", cases[i].document);
		expect_beginning(f, "numbers", cases[i].first);
	}
	expect_beginning(f, "$$numbers", ARRAY_SIZE(cases) - 1);
}

/* Of ten events, the first ones old, for each number of those. */
static void
so_does_age(void **state)
{
	struct fixture *f = *state;
	int64_t now = clock_now_ticks(), i, old;
	char stream[16];

	for (old = 0; old <= 10; old++) {
		snprintf(stream, sizeof(stream), "age%d", (int)old);
		for (i = 0; i < 10; i++) {
			f->now = i < old ? now - 2 * HOUR : now;
			fixture_fill(f, stream, 1, 100);
		}
		f->now = 0;
		expect_beginning(f, stream, 0);
		fixture_describe(f, stream, "{\"$maxAge\":3600}");
		expect_beginning(f, stream, old);
		fixture_describe(f, stream, "{\"$maxAge\":3600,\"$tb\":5}");
		expect_beginning(f, stream, old > 5 ? old : 5);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(numbers_hide_what_is_before),
	    cmocka_unit_test(so_does_age),
	};

	return cmocka_run_group_tests(
	    tests, fixture_env_setup, fixture_env_teardown);
}
