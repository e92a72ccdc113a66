#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fcgi/http/formats/entry.h"
#include "lib/json/json.h"

/* Those that the text has. */
static struct entry_parts
parts_of(const char *number, const char *updated)
{
	return (struct entry_parts){
	    .text = {slice_str(number), slice_str(updated)}};
}

/* "<a-b-a>" with parts for the letters. */
static void
make(struct template *m)
{
	buf_add_char(&m->text, '<');
	template_cut(m, ENTRY_NUMBER);
	buf_add_char(&m->text, '-');
	template_cut(m, ENTRY_UPDATED);
	buf_add_char(&m->text, '-');
	template_cut(m, ENTRY_NUMBER);
	buf_add_char(&m->text, '>');
}

static void
parts_come_where_the_text_was_cut(void **state)
{
	const struct entry_parts first = parts_of("one", ""),
				 second = parts_of("", "two");
	struct template m = {.ncuts = 0};
	struct buf b = {0};

	(void)state;
	make(&m);
	template_fill(&m, &b, &first, json_escape);
	template_fill(&m, &b, &second, json_escape);
	assert_true(slice_is(buf_slice(&b), "<one--one><-two->"));
	buf_fini(&m.text);
	buf_fini(&b);
}

static void
the_second_entry_in_a_row_suits_and_has_it_made_anew(void **state)
{
	struct template m = {.ncuts = 0};

	(void)state;
	assert_false(template_suits(&m, slice_str("a")));
	assert_true(template_suits(&m, slice_str("a")));
	make(&m);
	assert_true(template_suits(&m, slice_str("a")));
	assert_int_equal(m.ncuts, 3);
	assert_false(template_suits(&m, slice_str("b")));
	assert_int_equal(m.ncuts, 0);
	assert_int_equal(m.text.n, 0);
	buf_fini(&m.text);
}

static void
what_is_cast_by_half_a_mould_fails(void **state)
{
	const struct entry_parts parts = parts_of("x", "y");
	struct template m = {.ncuts = 0};
	struct buf b = {0};

	(void)state;
	make(&m);
	buf_fail(&m.text);
	template_fill(&m, &b, &parts, json_escape);
	assert_true(buf_failed(&b));
	buf_fini(&m.text);
	buf_fini(&b);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(parts_come_where_the_text_was_cut),
	    cmocka_unit_test(
		the_second_entry_in_a_row_suits_and_has_it_made_anew),
	    cmocka_unit_test(what_is_cast_by_half_a_mould_fails),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
