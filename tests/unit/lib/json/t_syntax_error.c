#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/json/syntax_error.h"

/* Bytes with their length, so that NUL can be among them. */
#define BYTES(s)                   \
	{                          \
		(s), sizeof(s) - 1 \
	}

struct example {
	struct slice text;
	size_t at;
	const char *why; /* it begins so */
};

static void
check(const struct example *examples, size_t n)
{
	struct json_fault error;
	struct json_value v;
	const char *why;
	size_t i;

	for (i = 0; i < n; i++) {
		assert_false(json_parse(&v, examples[i].text, &error));
		why = json_syntax_error(examples[i].text, &error);
		if (error.at != examples[i].at ||
		    strncmp(why, examples[i].why, strlen(examples[i].why)) != 0)
			fail_msg("example %zu: at %zu: %s", i, error.at, why);
	}
}

#define CHECK(examples) \
	check(examples, sizeof(examples) / sizeof((examples)[0]))

static void
what_is_no_text_in_utf8_is_named(void **state)
{
	static const struct example examples[] = {
	    {BYTES("\xff\xfe{\0}\0"), 0,
		"the text is UTF-16, but must be UTF-8"},
	    {BYTES("\xfe\xff\0{\0}"), 0,
		"the text is UTF-16, but must be UTF-8"},
	    {BYTES("{\0}\0"), 1, "the text is UTF-16, but must be UTF-8"},
	    {BYTES("\0{\0}"), 0, "the text is UTF-16, but must be UTF-8"},
	    {BYTES("\xff\xfe\0\0{\0\0\0"), 0, "the text is UTF-32"},
	    {BYTES("\0\0\xfe\xff\0\0\0{"), 0, "the text is UTF-32"},
	    {BYTES("{\0\0\0}\0\0\0"), 1, "the text is UTF-32"},
	    {BYTES("\0\0\0{"), 0, "the text is UTF-32"},
	    {BYTES("\x1f\x8b\x08\0"), 0, "the data is compressed with gzip"},
	    {BYTES("x\x9c"), 0, "the data is compressed with zlib"},
	    {BYTES("\x28\xb5\x2f\xfd"), 0, "the data is compressed with zstd"},
	    {BYTES("PK\3\4"), 0, "the data is a ZIP archive or a spreadsheet"},
	    {BYTES("{\"name\": \"Jos\xe9\"}"), 13,
		"the bytes here are not UTF-8; they look like Latin-1"},
	    {BYTES("{\xe9: 1}"), 1, "the bytes here are not UTF-8"},
	    {BYTES("[\"\xe2\x82"), 2,
		"the text ends in the middle of a character"},
	};

	(void)state;
	CHECK(examples);
}

static void
what_people_write_instead_is_named(void **state)
{
	static const struct example examples[] = {
	    {BYTES(""), 0, "the text is empty, but must be a JSON value"},
	    {BYTES("\r\n"), 2, "the text is empty"},
	    {BYTES("{'a': 1}"), 1,
		"names and strings must be in double quotes"},
	    {BYTES("['a']"), 1, "names and strings must be in double quotes"},
	    {BYTES("{\xe2\x80\x9c"
		   "a\xe2\x80\x9d: 1}"),
		1, "names and strings must be in straight quotes"},
	    {BYTES("```json\n{}\n```"), 0, "a Markdown fence"},
	    {BYTES("// a\n{}"), 0, "JSON does not allow comments"},
	    {BYTES("{\"a\": 1 /* b */}"), 8, "JSON does not allow comments"},
	    {BYTES("{}\n# a"), 3, "JSON does not allow comments"},
	    {BYTES("{\"a\": 1,}"), 8, "there is an extra comma before this"},
	    {BYTES("[1,\n]"), 4, "there is an extra comma before this"},
	    {BYTES("[1,,2]"), 3, "there is an extra comma here"},
	    {BYTES("{,\"a\": 1}"), 1, "there is an extra comma here"},
	    {BYTES("{\"a\": }"), 6, "a value is missing before this"},
	    {BYTES("{\"a\": 1 \"b\": 2}"), 8, "a comma is missing before this"},
	    {BYTES("[{} {}]"), 4, "a comma is missing before this"},
	    {BYTES("[\"a \"b\" c\"]"), 5,
		"a comma is missing here, or a quote"},
	    {BYTES("{a: 1}"), 1, "a member name must be in double quotes"},
	    {BYTES("{\"a\": b}"), 6, "a string must be in double quotes"},
	    {BYTES("{\"a\": 1,5}"), 8, "a number must use a decimal point"},
	    {BYTES("[5kg]"), 2, "a number cannot contain letters"},
	    {BYTES("[0x10]"), 2, "a number cannot contain letters"},
	    {BYTES("[.5]"), 1, "a number must begin with a digit"},
	    {BYTES("[True]"), 1, "true, false and null must be lowercase"},
	    {BYTES("[None]"), 1, "write null for a missing value"},
	    {BYTES("[undefined]"), 1, "write null for a missing value"},
	    {BYTES("[NaN]"), 1, "JSON has no NaN"},
	    {BYTES("[-Infinity]"), 2, "JSON has no NaN"},
	    {BYTES("[\"a\nb\"]"), 3, "a string has no closing quote on its"},
	    {BYTES("[\"a\tb\"]"), 3, "write a tab in a string as \\t"},
	    {BYTES("[\"a\x01\"]"), 3, "write a control character in a string"},
	    {BYTES("[\"C:\\Users\"]"), 5, "write a backslash in a string as"},
	    {BYTES("[\"\\u00g0\"]"), 6, "four hex digits are expected"},
	    {BYTES("[\"a]"), 4, "a string has no closing quote before the"},
	    {BYTES("{\"a\": [1"), 8, "the text ends before its brackets are"},
	    {BYTES("{\"a\": [1}"), 8,
		"this bracket does not match the opening one"},
	    {BYTES("{}\n{}"), 3, "a second value begins here"},
	    {BYTES("{},"), 2, "there is an extra comma or bracket"},
	    {BYTES("[\xc2\xa0"
		   "1]"),
		1, "there is an invisible character"},
	    {BYTES("{}\xef\xbb\xbf{}"), 2, "there is an invisible character"},
	    {BYTES("<a/>"), 0, "this is XML or HTML, not JSON"},
	    {BYTES("a=1&b=2"), 0, "this is form data"},
	};

	(void)state;
	CHECK(examples);
}

static void
else_it_is_what_the_grammar_wants(void **state)
{
	static const struct example examples[] = {
	    {BYTES("]"), 0, "a JSON value is expected"},
	    {BYTES("[01]"), 1, "a number must not have leading zeros"},
	    {BYTES("[1.]"), 3, "a digit is expected"},
	    {BYTES("{\"a\"=1}"), 4,
		"a colon is expected after the member name"},
	    {BYTES("[1;2]"), 2, "a comma or closing bracket is expected"},
	    {BYTES("{};"), 2, "unexpected text after the value"},
	};

	(void)state;
	CHECK(examples);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(what_is_no_text_in_utf8_is_named),
	    cmocka_unit_test(what_people_write_instead_is_named),
	    cmocka_unit_test(else_it_is_what_the_grammar_wants),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
