#include "config.h"

#include <stdlib.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "store/process/stats/history.h"
#include "tests/unit/fixtures/store.h"

#define NOON 1766404800 /* a multiple of all steps here */
#define MAX  9

struct book {
	struct fixture fixture;
	int history; /* its file */
};

static int
open_book(void **state)
{
	struct book *b = xcalloc(1, sizeof(*b));

	fixture_make_dir(&b->fixture);
	b->history = history_open(b->fixture.dir);
	assert_true(b->history >= 0);
	*state = b;
	return 0;
}

static int
close_book(void **state)
{
	struct book *b = *state;

	close(b->history);
	fixture_remove_dir(&b->fixture);
	free(b);
	return 0;
}

static void
add(struct book *b, int64_t at_s, uint64_t requests)
{
	struct history_sample s = {.at_s = at_s, .requests = requests};

	assert_int_equal(history_add(b->history, &s), ERR_OK);
}

/* The requests of what is there, as digits of a number. */
static uint64_t
read_span(struct book *b, struct history_span span)
{
	struct history_sample s[MAX];
	size_t i, n = history_read(b->history, &span, s, MAX);
	uint64_t digits = 0;

	for (i = 0; i < n; i++)
		digits = 10 * digits + s[i].requests;
	return digits;
}

static void
samples_come_in_order_and_one_a_step(void **state)
{
	struct book *b = *state;
	uint64_t i;

	for (i = 1; i <= 7; i++)
		if (i != 4)
			add(b, NOON + 10 * (int64_t)i + 3, i);
	assert_int_equal(
	    read_span(b, (struct history_span){NOON, NOON + 99, 10}), 123567);
	assert_int_equal(
	    read_span(b, (struct history_span){NOON, NOON + 99, 20}), 1256);
	assert_int_equal(
	    read_span(b, (struct history_span){NOON + 25, NOON + 59, 10}), 235);
}

/* A day later each has the same place. */
static void
the_next_day_takes_over(void **state)
{
	struct book *b = *state;
	const int64_t later = NOON + HISTORY_MAX_S;

	add(b, NOON, 1);
	add(b, NOON + 10, 2);
	add(b, later, 3);
	assert_int_equal(
	    read_span(b, (struct history_span){NOON, NOON + 99, 10}), 2);
	assert_int_equal(
	    read_span(b, (struct history_span){later, later + 99, 10}), 3);
}

static void
it_outlives_the_process(void **state)
{
	struct book *b = *state;

	add(b, NOON, 5);
	close(b->history);
	b->history = history_open(b->fixture.dir);
	assert_int_equal(
	    read_span(b, (struct history_span){NOON, NOON, 10}), 5);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_book, close_book)

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(samples_come_in_order_and_one_a_step),
	    TEST(the_next_day_takes_over),
	    TEST(it_outlives_the_process),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
