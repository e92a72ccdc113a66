#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/array_size.h"
#include "lib/net/fastcgi.h"

static void
parameters_are_read_as_they_were_written(void **state)
{
	static char long_value[300];
	struct slice rest, name, value;
	struct buf b = {0};

	(void)state;
	memset(long_value, 'v', sizeof(long_value));
	fastcgi_add_pair(&b, slice_str("EMPTY"), slice_str(""));
	fastcgi_add_pair(
	    &b, slice_str("LONG"), slice(long_value, sizeof(long_value)));
	rest = buf_slice(&b);
	assert_true(fastcgi_take_pair(&rest, &name, &value));
	assert_true(slice_is(name, "EMPTY") && value.n == 0);
	assert_true(fastcgi_take_pair(&rest, &name, &value));
	assert_true(slice_is(name, "LONG"));
	assert_true(slice_eq(value, slice(long_value, sizeof(long_value))));
	assert_false(fastcgi_take_pair(&rest, &name, &value));
	buf_fini(&b);
}

/* Records of a worker: one of another kind, "answer" in two, the end. */
static const char records[] = "\1\7\0\1\0\3\0\0err"
			      "\1\6\0\1\0\3\5\0ans.pad."
			      "\1\6\0\1\0\3\0\0wer"
			      "\1\6\0\1\0\0\0\0"
			      "\1\3\0\1\0\10\0\0\0\0\0\0\0\0\0\0";

/* Read all in pieces of n bytes; returns the last event that was not MORE. */
static enum fastcgi_event
read_in_pieces(struct slice all, size_t n, struct buf *output)
{
	enum fastcgi_event event, last = FASTCGI_MORE;
	struct fastcgi_reader r = {0};
	struct slice piece, content;

	while (all.n > 0) {
		piece = slice(all.p, n < all.n ? n : all.n);
		all = slice_from(all, piece.n);
		while ((event = fastcgi_read(&r, &piece, &content)) !=
		       FASTCGI_MORE) {
			last = event;
			if (event == FASTCGI_BROKEN)
				return event;
			if (event == FASTCGI_OUTPUT)
				buf_add_slice(output, content);
		}
	}
	return last;
}

static void
an_answer_is_read_in_pieces_of_any_size(void **state)
{
	struct slice all = slice(records, sizeof(records) - 1);
	struct buf output = {0};
	size_t n;

	(void)state;
	for (n = 1; n <= all.n; n++) {
		buf_reset(&output);
		assert_int_equal(read_in_pieces(all, n, &output), FASTCGI_END);
		assert_true(slice_is(buf_slice(&output), "answer"));
	}
	buf_fini(&output);
}

static void
what_is_no_fastcgi_is_broken(void **state)
{
	static const struct {
		const char *records;
		size_t n;
		enum fastcgi_event event;
	} cases[] = {
	    {"HTTP/1.1 200 OK", 15, FASTCGI_BROKEN},
	    {"\1\6\0\2\0\1\0\0x", 9, FASTCGI_BROKEN}, /* another request */
	    {"\1\3\0\1\0\4\0\0\0\0\0\0", 12, FASTCGI_BROKEN}, /* too short */
	    {"\1\3\0\1\0\10\0\0\0\0\0\0\2\0\0\0", 16, FASTCGI_REFUSED},
	};
	struct buf output = {0};
	size_t i, n;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++)
		for (n = 1; n <= cases[i].n; n++)
			assert_int_equal(
			    read_in_pieces(slice(cases[i].records, cases[i].n),
				n, &output),
			    cases[i].event);
	buf_fini(&output);
}

static void
long_content_is_split_into_records(void **state)
{
	static const char body[FASTCGI_MAX_CONTENT + 1];
	static const size_t lengths[] = {FASTCGI_MAX_CONTENT, 1, 0};
	struct slice rest, content;
	struct fastcgi_header h;
	struct buf b = {0};
	size_t i;

	(void)state;
	fastcgi_add_content(&b, FASTCGI_STDIN, slice(body, sizeof(body)));
	fastcgi_add_end(&b, FASTCGI_STDIN);
	fastcgi_set_id(&b, 0, 300);
	rest = buf_slice(&b);
	for (i = 0; i < ARRAY_SIZE(lengths); i++) {
		assert_true(fastcgi_read_record(&rest, &h, &content));
		assert_true(h.type == FCGI_STDIN && h.id == 300);
		assert_int_equal(content.n, lengths[i]);
	}
	assert_int_equal(rest.n, 0);
	buf_fini(&b);
}

static void
a_record_is_whole_only_with_its_padding(void **state)
{
	struct slice content, rest = slice("\1\6\0\1\0\3\5\0ans.pad.", 0);
	struct fastcgi_header h;

	(void)state;
	for (; rest.n < 16; rest.n++)
		assert_false(fastcgi_read_record(&rest, &h, &content));
	assert_true(fastcgi_read_record(&rest, &h, &content));
	assert_true(slice_is(content, "ans") && rest.n == 0);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(parameters_are_read_as_they_were_written),
	    cmocka_unit_test(an_answer_is_read_in_pieces_of_any_size),
	    cmocka_unit_test(what_is_no_fastcgi_is_broken),
	    cmocka_unit_test(long_content_is_split_into_records),
	    cmocka_unit_test(a_record_is_whole_only_with_its_padding),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
