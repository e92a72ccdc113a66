#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/array_size.h"
#include "store/events/filter.h"
#include "store/events/filter_expression.h"

static bool
is_understood(const char *regex, struct filter *f, char why[PATTERN_WHY_SIZE])
{
	struct filter_expression x = {.regex = slice_str(regex)};

	return filter_expression_parse(&x, f, why);
}

static enum err
match(const char *regex, struct slice name)
{
	struct filter f;
	char why[PATTERN_WHY_SIZE];
	size_t cost = 0;
	enum err e;

	if (!is_understood(regex, &f, why))
		fail_msg("%s: %s", regex, why);
	e = filter_accepts_stream(&f, name, &cost);
	filter_fini(&f);
	return e;
}

static bool
matches(const char *regex, const char *name)
{
	enum err e = match(regex, slice_str(name));

	assert_true(e == ERR_OK || e == ERR_NO_EVENT);
	return e == ERR_OK;
}

/* What a list has, its names separated by blanks. */
static void
assert_list(const char *regex, const char *names)
{
	struct filter f;
	char why[PATTERN_WHY_SIZE], text[FILTER_MAX];
	size_t i;

	assert_true(is_understood(regex, &f, why));
	assert_null(f.stream_pattern);
	for (i = 0; i < f.streams.n; i++)
		text[i] =
		    f.streams.text[i] == FILTER_COMMA ? ' ' : f.streams.text[i];
	text[i] = '\0';
	assert_string_equal(text, names);
}

static void
names_and_beginnings_become_a_list(void **state)
{
	(void)state;
	assert_list("^abc", "abc*");
	assert_list("^abc.*", "abc*");
	assert_list("^abc.*$", "abc*");
	assert_list("^abc$", "abc");
	assert_list("^(abc|def)", "abc* def*");
	assert_list("^(?:abc|def).*", "abc* def*");
	assert_list("^(abc|def)$", "abc def");
	assert_list("^(abc.*|def)$", "abc* def");
	assert_list("^a\\.b\\-c\\$", "a.b-c$*");
	assert_list("^a,b\\*", "a,b**");
	assert_list("^", "*");
	assert_list("^.*", "*");
}

/* Each would mean something else as a list. */
static void
others_are_matched_as_they_are(void **state)
{
	static const struct {
		const char *regex, *accepted, *rejected;
	} cases[] = {
	    {"abc", "xabcx", "ab"},
	    {"^abc|def", "xdef", "xabc"},
	    {"^abc?", "abx", "acx"},
	    {"^(abc)+$", "abcabc", "abcab"},
	    {"^(a|b)c", "acx", "abx"},
	    {"^a.c", "abc", "acb"},
	    {"^a\\dc", "a1c", "adc"},
	    {"^a\\*$", "a*", "ab"},
	    {"^(?i)abc", "ABC", "AB"},
	    {"^ab{2}$", "abb", "ab{2}"},
	    {"^[^$].*", "order", "$order"},
	    {"^[^\\$].*", "order", "$order"},
	    {"^(?!(\\$.+$|PersistentConfig\\d+$|Result$))", "Results",
		"PersistentConfig1"},
	};
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		assert_true(matches(cases[i].regex, cases[i].accepted));
		assert_false(matches(cases[i].regex, cases[i].rejected));
	}
}

static void
a_pattern_means_what_it_means_to_dotnet(void **state)
{
	(void)state;
	assert_true(matches("^[a]$", "a\n"));
	assert_false(matches("^[a]$", "a\n\n"));
	assert_false(matches("^[a].b", "a\nb"));
	assert_true(matches("^\\d$", "\xd9\xa3")); /* an Arabic 3 */
	assert_true(matches("^\\w.$", "\xc3\xa4\xe2\x82\xac"));
	assert_true(matches("\\u0041\\x42$", "AB"));
	assert_true(matches("(?<x>a)|(?<x>b)", "b"));
}

static void
bytes_that_are_not_utf8_are_characters(void **state)
{
	(void)state;
	assert_true(matches("^[^$].*", "\xff"));
	assert_true(matches("^.a.b$", "\xff"
				      "a\xc3"
				      "b"));
	assert_true(matches("b$", "\xed\xa0\x80"
				  "b"));
	assert_false(matches("^\\w", "\xff"));
	assert_int_equal(match("^[^$]", slice(NULL, 0)), ERR_NO_EVENT);
	assert_int_equal(match("^.b", slice("\0b", 2)), ERR_OK);
}

static void
what_takes_too_long_is_an_error(void **state)
{
	static const char *const patterns[] = {"^(a+)+$", "^(a|aa)+$",
	    "^(.*)*(.*)*(.*)*[b-d]$", "^(([a-z])+.)+[A-Z]([a-z])+$"};
	char name[1000];
	size_t i;

	(void)state;
	memset(name, 'a', sizeof(name));
	name[sizeof(name) - 1] = '!';
	for (i = 0; i < ARRAY_SIZE(patterns); i++)
		assert_int_equal(match(patterns[i], slice(name, sizeof(name))),
		    ERR_TOO_COMPLEX);
}

static void
what_is_not_understood_is_refused_with_a_reason(void **state)
{
	static const struct {
		const char *regex, *why;
	} cases[] = {
	    {"", "needs a regular expression or a prefix"},
	    {"(a", "missing closing parenthesis, at byte 2."},
	    {"((ab){1000}){1000}", "too large"},
	    {"\xff.", "UTF-8"},
	};
	struct filter f;
	char why[PATTERN_WHY_SIZE];
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		assert_false(is_understood(cases[i].regex, &f, why));
		if (strstr(why, cases[i].why) == NULL)
			fail_msg("%s: %s", cases[i].regex, why);
		assert_false(filter_is_selective(&f));
	}
	assert_true(matches("^[-[]$", "["));
	assert_true(matches("^[]-]$", "]"));
}

static void
a_regex_has_an_end(void **state)
{
	char text[FILTER_MAX_REGEX + 2] = {0}, why[PATTERN_WHY_SIZE];
	struct filter f;

	(void)state;
	memset(text, ' ', FILTER_MAX_REGEX);
	memcpy(text, "(?x)", 4);
	assert_true(is_understood(text, &f, why));
	filter_fini(&f);
	text[FILTER_MAX_REGEX] = 'a';
	assert_false(is_understood(text, &f, why));
}

static bool
begins_so(const struct filter_expression *x, struct slice name)
{
	struct filter f;
	char why[PATTERN_WHY_SIZE];
	size_t cost = 0;
	enum err e;

	if (!filter_expression_parse(x, &f, why))
		fail_msg("%s", why);
	e = filter_accepts_stream(&f, name, &cost);
	filter_fini(&f);
	assert_true(e == ERR_OK || e == ERR_NO_EVENT);
	return e == ERR_OK;
}

static void
a_prefix_is_a_text_as_it_is(void **state)
{
	const struct slice prefixes[] = {
	    slice_str("a,b"), slice_str("c*"), slice_str("d, e")};
	const struct filter_expression x = {
	    .prefixes = prefixes, .nprefixes = 3};
	const struct slice none = slice_str("");
	const struct filter_expression all = {
	    .prefixes = &none, .nprefixes = 1};

	(void)state;
	assert_true(begins_so(&x, slice_str("a,bc")));
	assert_false(begins_so(&x, slice_str("a")));
	assert_false(begins_so(&x, slice_str("b")));
	assert_true(begins_so(&x, slice_str("c*d")));
	assert_false(begins_so(&x, slice_str("cd")));
	assert_true(begins_so(&x, slice_str("d, e")));
	assert_true(begins_so(&all, slice_str("$anything")));
}

/* Some of them with signs that mean something in a regular expression. */
static void
prefixes_may_be_many_and_long(void **state)
{
	char texts[100][100];
	struct slice prefixes[100];
	struct filter_expression x = {.prefixes = prefixes, .nprefixes = 100};
	struct filter f;
	char why[PATTERN_WHY_SIZE];
	size_t i;

	(void)state;
	for (i = 0; i < 100; i++) {
		memset(texts[i], 'a', 100);
		texts[i][98] = (char)(' ' + i % 90);
		texts[i][99] = "?*\n,"[i % 4];
		prefixes[i] = slice(texts[i], 100);
	}
	for (i = 0; i < 100; i++)
		assert_true(begins_so(&x, prefixes[i]));
	assert_false(begins_so(&x, slice(texts[0], 99)));
	for (i = 0; i < 100; i++)
		prefixes[i] = slice("", 0);
	prefixes[0].p = texts[0];
	prefixes[0].n = FILTER_MAX_LONG;
	assert_false(filter_expression_parse(&x, &f, why));
	assert_non_null(strstr(why, "65536 bytes"));
	prefixes[0] = slice("a\0b", 3);
	assert_false(filter_expression_parse(&x, &f, why));
	assert_non_null(strstr(why, "not contain NUL"));
}

static void
every_expression_sees_system_streams(void **state)
{
	static const char *const cases[] = {"^", "^[^$].*", "^a", "^(a|b)$"};
	struct filter f;
	char why[PATTERN_WHY_SIZE];
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		assert_true(is_understood(cases[i], &f, why));
		assert_true(f.with_system);
		filter_fini(&f);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(names_and_beginnings_become_a_list),
	    cmocka_unit_test(others_are_matched_as_they_are),
	    cmocka_unit_test(a_pattern_means_what_it_means_to_dotnet),
	    cmocka_unit_test(bytes_that_are_not_utf8_are_characters),
	    cmocka_unit_test(what_takes_too_long_is_an_error),
	    cmocka_unit_test(what_is_not_understood_is_refused_with_a_reason),
	    cmocka_unit_test(a_regex_has_an_end),
	    cmocka_unit_test(a_prefix_is_a_text_as_it_is),
	    cmocka_unit_test(prefixes_may_be_many_and_long),
	    cmocka_unit_test(every_expression_sees_system_streams),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
