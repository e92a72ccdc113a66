#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/be.h"
#include "lib/files/external_sort.h"

#define RUN    1000
#define STRIDE 7919 /* a prime, so its multiples visit every number */

/* Each number below n is added twice. */
static void
check_order(const char *dir, uint32_t n)
{
	unsigned char record[4];
	struct external_sort *s = external_sort_new(dir, sizeof(record), RUN);
	struct buf out = {0};
	uint32_t i, seen = 0;
	size_t at;

	for (i = 0; i < 2 * n; i++) {
		be_put32(record, i * STRIDE % n);
		assert_int_equal(external_sort_add(s, record), ERR_OK);
	}
	do {
		assert_int_equal(external_sort_read(s, &out, 77), ERR_OK);
		for (at = 0; at < out.n; at += sizeof(record), seen++)
			assert_int_equal(
			    be_get32((unsigned char *)out.p + at), seen / 2);
	} while (out.n > 0);
	assert_int_equal(seen, 2 * n);
	buf_fini(&out);
	external_sort_free(&s);
}

static void
any_number_of_runs_is_merged_and_leaves_no_file(void **state)
{
	char dir[] = "/tmp/rill-sort.XXXXXX";
	uint32_t n;

	(void)state;
	assert_non_null(mkdtemp(dir));
	for (n = 0; n <= 5 * RUN; n += RUN / 2) {
		check_order(dir, n);
		check_order(dir, n + 1);
	}
	assert_int_equal(rmdir(dir), 0);
}

static void
only_a_second_run_needs_the_folder(void **state)
{
	struct external_sort *s = external_sort_new("/nonexistent", 1, 1);

	(void)state;
	assert_int_equal(external_sort_add(s, "a"), ERR_OK);
	assert_int_equal(external_sort_add(s, "b"), ERR_IO);
	external_sort_free(&s);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(any_number_of_runs_is_merged_and_leaves_no_file),
	    cmocka_unit_test(only_a_second_run_needs_the_folder),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
