#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "gateway/upstream/cgi_response.h"
#include "lib/array_size.h"

static bool
keep_piece(void *body, struct slice piece)
{
	buf_add_slice(body, piece);
	return true;
}

/* What was made of a response, as text: "200|a=1|body|b=2", or "broken". */
static const char *
read_in_pieces(struct buf *made, struct slice all, size_t n)
{
	struct slice piece, body = {0}, lines;
	const char *error = NULL;
	struct buf whole_body = {0};
	struct cgi_field f;
	struct cgi_response a = {0};

	while (all.n > 0 && error == NULL) {
		piece = slice(all.p, n < all.n ? n : all.n);
		all = slice_from(all, piece.n);
		error = cgi_response_read(&a, piece, keep_piece, &whole_body);
	}
	buf_reset(made);
	buf_printf(made, "%d|", a.status);
	lines = buf_slice(&a.head);
	while (cgi_take_field(&lines, &f))
		buf_printf(made, "%.*s=%.*s|", (int)f.name.n, f.name.p,
		    (int)f.value.n, f.value.p);
	body = buf_slice(&whole_body);
	buf_add_slice(made, body);
	lines = buf_slice(&a.trailers);
	while (cgi_take_field(&lines, &f))
		buf_printf(made, "|%.*s=%.*s", (int)f.name.n, f.name.p,
		    (int)f.value.n, f.value.p);
	if (error != NULL || !cgi_response_may_end(&a)) {
		buf_reset(made);
		buf_add_str(made, error != NULL ? "broken" : "cut off");
	}
	buf_add_char(made, '\0');
	assert_false(buf_failed(&whole_body));
	buf_fini(&whole_body);
	cgi_response_fini(&a);
	return made->p;
}

static void
responses_are_read_in_pieces_of_any_size(void **state)
{
	static const struct {
		const char *input, *made;
	} cases[] = {
	    {"Status: 201 Created\r\nX-Name:  a b \r\n\r\nbody\r\n",
		"201|x-name=a b|body\r\n"},
	    {"Status: 404\nA: 1\n\n", "404|a=1|"},
	    {"A:\r\n\r\n", "200|a=|"},
	    {"\r\nbody", "200|body"},
	    {"Connection: close\r\nKeep-Alive: 1\r\nB: 2\r\n\r\n", "200|b=2|"},
	    {"Transfer-Encoding: chunked\r\n\r\n"
	     "3\r\nabc\r\nA;x=y\r\n0123456789\r\n0\r\ngrpc-status: 0\r\n\r\n",
		"200|abc0123456789|grpc-status=0"},
	    {"Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n", "200|"},
	};
	struct buf made = {0};
	size_t i, n;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++)
		for (n = 1; n <= strlen(cases[i].input); n++)
			assert_string_equal(
			    read_in_pieces(&made, slice_str(cases[i].input), n),
			    cases[i].made);
	buf_fini(&made);
}

static void
what_is_no_response_is_broken(void **state)
{
	static const char *const cases[] = {"no header\r\n\r\n",
	    ": no name\r\n\r\n", "A b: 1\r\n\r\n", "A: \x01\r\n\r\n",
	    "A: 1\r2\r\n\r\n", ":status: 200\r\n\r\n", "Status: x\r\n\r\n",
	    "Status: 2000\r\n\r\n", "Status: 101 Switching\r\n\r\n",
	    "Transfer-Encoding: chunked\r\n\r\n;x\r\n",
	    "Transfer-Encoding: chunked\r\n\r\n1\na",
	    "Transfer-Encoding: chunked\r\n\r\n1\rxa",
	    "Transfer-Encoding: chunked\r\n\r\n1\x80\r\n",
	    "Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n\r\n",
	    "Transfer-Encoding: chunked\r\n\r\nx\r\n",
	    "Transfer-Encoding: chunked\r\n\r\n\r\n",
	    "Transfer-Encoding: chunked\r\n\r\n1\r\nab\r\n",
	    "Transfer-Encoding: chunked\r\n\r\n1\r\nabc0\r\n\r\n",
	    "Transfer-Encoding: chunked\r\n\r\n1\r\na\rb0\r\n\r\n",
	    "Transfer-Encoding: chunked\r\n\r\n0\r\nA b: 1\r\n\r\n",
	    "Transfer-Encoding: chunked\r\n\r\n111111111111111111111\r\n",
	    "Transfer-Encoding: chunked\r\n\r\n0\r\n\r\nmore"};
	struct buf made = {0};
	size_t i, n;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++)
		for (n = 1; n <= strlen(cases[i]); n++)
			assert_string_equal(
			    read_in_pieces(&made, slice_str(cases[i]), n),
			    "broken");
	buf_fini(&made);
}

static void
a_response_that_is_cut_off_may_not_end(void **state)
{
	static const char *const cases[] = {"", "Status: 200 OK\r\n",
	    "Transfer-Encoding: chunked\r\n\r\n",
	    "Transfer-Encoding: chunked\r\n\r\n3\r\nab",
	    "Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n",
	    "Transfer-Encoding: chunked\r\n\r\n0\r\ngrpc-status: 0\r\n"};
	struct buf made = {0};
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++)
		assert_string_equal(
		    read_in_pieces(&made, slice_str(cases[i]), 7), "cut off");
	buf_fini(&made);
}

static void
headers_are_bounded(void **state)
{
	struct buf many = {0}, made = {0};
	size_t i;

	(void)state;
	for (i = 0; i <= CGI_FIELDS_MAX; i++)
		buf_add_str(&many, "a: 1\n");
	assert_string_equal(
	    read_in_pieces(&made, buf_slice(&many), 1000), "broken");
	buf_reset(&many);
	buf_add_str(&many, "a: ");
	for (i = 0; i < CGI_LINES_MAX; i++)
		buf_add_char(&many, 'a');
	assert_string_equal(
	    read_in_pieces(&made, buf_slice(&many), 1000), "broken");
	buf_fini(&many);
	buf_fini(&made);
}

static void
trailers_are_bounded(void **state)
{
	struct buf many = {0}, made = {0};
	size_t i;

	(void)state;
	buf_add_str(&many, "Transfer-Encoding: chunked\r\n\r\n0\r\n");
	for (i = 0; i < CGI_FIELDS_MAX; i++)
		buf_add_str(&many, "a: 1\r\n");
	assert_string_equal(
	    read_in_pieces(&made, buf_slice(&many), 1000), "cut off");
	buf_add_str(&many, "a: 1\r\n");
	assert_string_equal(
	    read_in_pieces(&made, buf_slice(&many), 1000), "broken");
	buf_fini(&many);
	buf_fini(&made);
}

static void
chunk_extensions_are_bounded(void **state)
{
	struct buf line = {0}, made = {0};

	(void)state;
	buf_printf(&line, "Transfer-Encoding: chunked\r\n\r\n1;%90000s", "");
	assert_string_equal(
	    read_in_pieces(&made, buf_slice(&line), 1000), "broken");
	buf_fini(&line);
	buf_fini(&made);
}

static bool
refuse_piece(void *count, struct slice piece)
{
	(void)piece;
	++*(int *)count;
	return false;
}

static void
a_refused_chunk_is_the_last(void **state)
{
	struct slice two =
	    slice_str("Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n1\r\nb\r\n");
	struct cgi_response r = {0};
	int count = 0;

	(void)state;
	assert_non_null(cgi_response_read(&r, two, refuse_piece, &count));
	assert_int_equal(count, 1);
	cgi_response_fini(&r);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(responses_are_read_in_pieces_of_any_size),
	    cmocka_unit_test(what_is_no_response_is_broken),
	    cmocka_unit_test(a_response_that_is_cut_off_may_not_end),
	    cmocka_unit_test(headers_are_bounded),
	    cmocka_unit_test(trailers_are_bounded),
	    cmocka_unit_test(chunk_extensions_are_bounded),
	    cmocka_unit_test(a_refused_chunk_is_the_last),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
