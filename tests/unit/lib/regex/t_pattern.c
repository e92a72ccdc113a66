#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/array_size.h"
#include "lib/buf.h"
#include "lib/regex/pattern.h"

#define MAX_NAME 1000

/* An expression, a text that it matches, and one that it does not. */
struct example {
	const char *regex, *accepted, *rejected;
};

static enum err
match(struct slice regex, struct slice text)
{
	char why[PATTERN_WHY_SIZE];
	struct pattern *p;
	size_t cost = 0;
	enum err e;

	if (!pattern_new(&p, regex, why))
		fail_msg("%.*s: %s", (int)regex.n, regex.p, why);
	e = pattern_match(p, text, &cost);
	pattern_free(&p);
	return e;
}

static void
check(const struct example *x, size_t n)
{
	for (; n > 0; n--, x++) {
		if (match(slice_str(x->regex), slice_str(x->accepted)) !=
		    ERR_OK)
			fail_msg("%s does not take %s", x->regex, x->accepted);
		if (match(slice_str(x->regex), slice_str(x->rejected)) !=
		    ERR_NO_EVENT)
			fail_msg("%s does not leave %s", x->regex, x->rejected);
	}
}

static void
classes_are_read_as_dotnet_reads_them(void **state)
{
	static const struct example examples[] = {
	    {"^[\\w-.]+$", "a-b.c", "a,b"},
	    {"^[\\d-x]+$", "1-x", "a"},
	    {"^[a-c-e]+$", "b-e", "d"},
	    {"^[]a]+$", "]a", "b"},
	    {"^[^]a]$", "b", "]"},
	    {"^[\\x41-\\u0043]$", "B", "D"},
	    {"^[.a.]$", ".", "b"},
	    {"^[\\W1]+$", "-1 ", "2"},
	    {"^[a-z-[aeiou]]+$", "xyz", "xaz"},
	    {"^[^a-z-[0-9]]$", "A", "1"},
	    {"^[\\w-[\\d_]]+$", "ab", "a_"},
	    {"^[a-z-[d-w-[m-o]]]+$", "amz", "ae"},
	    {"^[[:digit:]]$", "1", "d"},
	};

	(void)state;
	check(examples, ARRAY_SIZE(examples));
}

static void
unicode_has_dotnets_words_and_blocks(void **state)
{
	static const struct example examples[] = {
	    {"^\\w+$", "e\u0301\u203f", "\u00b2"},
	    {"^\\W$", "\u00bd", "\u0301"},
	    {"e\\b", "e-", "e\u0301"},
	    {"e\\B", "e\u0301", "e"},
	    {"^\\p{IsGreek}+$", "\u03b1\u03c9", "a"},
	    {"^\\P{IsBasicLatin}$", "\U0001f600", "a"},
	    {"^[\\p{IsCyrillic}\\p{Lu}-]+$", "\u0436-A", "a"},
	    {"^[^\\P{IsPrivateUse}]$", "\ue000", "\ud7a3"},
	    {"^\\v$", "\v", "\n"},
	};

	(void)state;
	check(examples, ARRAY_SIZE(examples));
}

static void
a_lookbehind_may_vary_in_length(void **state)
{
	static const struct example examples[] = {
	    {"^.*(?<!Snapshot\\w*)$", "Snapshot-1", "ASnapshotV2"},
	    {"(?<=^a+)b", "aaab", "caab"},
	    {"(?<=a.*)c(?<!b.)", "a-c", "abc"},
	    {"(?i)(?<=ab*)c", "ABBC", "BBC"},
	    {"(?<=(?<!x\\d*)a+)b", "y1ab", "x1ab"},
	    {"(?<=a+(?=bc))b", "abc", "abd"},
	    {"^\\w+(?<=a\\d*)", "a1x", "b1x"},
	    {"(?<=\u00e4+)b", "\u00e4\u00e4b", "ab"},
	};

	(void)state;
	check(examples, ARRAY_SIZE(examples));
}

static void
options_comments_and_groups_keep_their_meaning(void **state)
{
	static const struct example examples[] = {
	    {"(?x) ^ a + # [ (\n [ ] b $", "aa b", "aab"},
	    {"^(?x: a )b c$", "ab c", "abc"},
	    {"^(?i)a(?-i)b$", "Ab", "AB"},
	    {"^(a(?i)b)c$", "aBc", "aBC"},
	    {"^(?s)(?i:a.)$", "A\n", "A"},
	    {"^a(?#[)+$", "aa", "a["},
	    {"^a{,2}$", "a{,2}", "aa"},
	    {"^a{2,}?b{1,2}$", "aab", "ab"},
	    {"^(?<x>.)\\k<x>(?'y'.)\\k'y'$", "aabb", "aabc"},
	    {"^(a)?(?(1)b|c)$", "ab", "ac"},
	    {"^(?(?=a)ab|c)$", "c", "ac"},
	    {"^\\Qa.(\\E$", "a.(", "ab("},
	    {".+a|\\d*b", "b", "a"},
	    {"[ab]++b|x", "x", "ab"},
	};

	(void)state;
	check(examples, ARRAY_SIZE(examples));
}

static void
what_cannot_be_translated_is_refused_with_its_offset(void **state)
{
	static const char *const refused[][2] = {
	    {"\\w\\w[z-a]bcdef", "out of order in character class, at byte 9"},
	    {"a)", "a ) closes nothing, at byte 1"},
	    {"[a", "lacks its closing ]"},
	    {"[a-[b]c]", "lacks its closing ]"},
	    {"[a-\\w]", "a range ends with a class"},
	    {"\\p{IsElvish}", "unknown block"},
	    {"(?<a-b>x)", "subpattern name"},
	    {"(a)\\1(?<=a+)", "backreference"},
	    {".**", "quantifier"},
	};
	char why[PATTERN_WHY_SIZE];
	struct pattern *p;
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(refused); i++) {
		assert_false(pattern_new(&p, slice_str(refused[i][0]), why));
		if (strstr(why, refused[i][1]) == NULL)
			fail_msg("%s: %s", refused[i][0], why);
	}
}

static void
the_syntax_of_pcre_is_accepted_too(void **state)
{
	static const struct example examples[] = {
	    {"^(a(?1)?b)$", "aabb", "aab"},
	    {"^(a)\\g1$", "aa", "ab"},
	    {"^a(*ACCEPT)b", "ac", "ca"},
	    {"^a(?C100)(?C1)b", "ab", "ac"},
	};

	(void)state;
	check(examples, ARRAY_SIZE(examples));
}

static void
nesting_has_an_end(void **state)
{
	static const char *const openings[] = {"(", "[a-", "(?<=a*)", "(?(?="};
	char why[PATTERN_WHY_SIZE];
	struct buf regex = {0};
	struct pattern *p;
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(openings); i++) {
		for (buf_reset(&regex); regex.n < 5000;)
			buf_add_str(&regex, openings[i]);
		assert_false(pattern_new(&p, buf_slice(&regex), why));
		assert_non_null(strstr(why, " too "));
	}
	buf_fini(&regex);
}

/* As Python's client joins them: only the first and the last are anchored. */
static void
hundreds_of_names_are_matched_with_the_longest_type(void **state)
{
	static const char *const forms[] = {
	    "Company.Billing.Events.Invoice%03dHappened",
	    ".+Invoice%03dHappened"};
	struct buf regex = {0}, type = {0};
	size_t form;
	int i;

	(void)state;
	while (type.n < MAX_NAME)
		buf_add_str(&type, "Company.Billing.Events.Envelope[[");
	for (form = 0; form < ARRAY_SIZE(forms); form++) {
		buf_reset(&regex);
		for (i = 0; i < 500; i++) {
			buf_add_char(&regex, i == 0 ? '^' : '|');
			buf_printf(&regex, forms[form], i);
		}
		assert_int_equal(
		    match(buf_slice(&regex), buf_slice(&type)), ERR_NO_EVENT);
		assert_int_equal(
		    match(buf_slice(&regex),
			slice_str("Company.Billing.Events.Invoice499Happened")),
		    ERR_OK);
	}
	buf_fini(&regex);
	buf_fini(&type);
}

static void
a_match_that_gives_up_is_an_error(void **state)
{
	static const char *const hostile[] = {"(?<=(a+)+)!!",
	    "(?<!(a|aa)+\\d)!", "(?x) (a + ) + $", "a*a*a*a*a*a*\\d",
	    "(a*)*\\1\\d"};
	char type[MAX_NAME];
	size_t i;

	(void)state;
	memset(type, 'a', sizeof(type));
	type[sizeof(type) - 1] = '!';
	for (i = 0; i < ARRAY_SIZE(hostile); i++)
		assert_int_equal(
		    match(slice_str(hostile[i]), slice(type, sizeof(type))),
		    ERR_TOO_COMPLEX);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(classes_are_read_as_dotnet_reads_them),
	    cmocka_unit_test(unicode_has_dotnets_words_and_blocks),
	    cmocka_unit_test(a_lookbehind_may_vary_in_length),
	    cmocka_unit_test(options_comments_and_groups_keep_their_meaning),
	    cmocka_unit_test(
		what_cannot_be_translated_is_refused_with_its_offset),
	    cmocka_unit_test(the_syntax_of_pcre_is_accepted_too),
	    cmocka_unit_test(nesting_has_an_end),
	    cmocka_unit_test(
		hundreds_of_names_are_matched_with_the_longest_type),
	    cmocka_unit_test(a_match_that_gives_up_is_an_error),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
