#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/json/line_column.h"

static void
expect(const char *text, size_t at, size_t line, size_t column)
{
	struct line_column p = line_column_of(slice_str(text), at);

	assert_int_equal(p.line, line);
	assert_int_equal(p.column, column);
}

static void
lines_and_columns_count_from_one(void **state)
{
	(void)state;
	expect("", 0, 1, 1);
	expect("ab\ncd", 0, 1, 1);
	expect("ab\ncd", 2, 1, 3);
	expect("ab\ncd", 3, 2, 1);
	expect("ab\r\ncd", 5, 2, 2);
	expect("\n\n", 2, 3, 1);
}

static void
columns_are_characters(void **state)
{
	(void)state;
	expect("\xc3\xa9\xe2\x82\xac\xf0\x9f\x98\x80x", 9, 1, 4);
}

static void
behind_the_text_is_its_end(void **state)
{
	(void)state;
	expect("a\nbc", 99, 2, 3);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(lines_and_columns_count_from_one),
	    cmocka_unit_test(columns_are_characters),
	    cmocka_unit_test(behind_the_text_is_its_end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
