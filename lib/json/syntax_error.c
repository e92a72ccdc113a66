#include "config.h"

#include <stdbool.h>
#include <strings.h>
#include <sys/param.h>

#include "lib/array_size.h"
#include "lib/encoding.h"
#include "lib/json/syntax_error.h"

/* What people write instead of a name, value, colon, comma or bracket. */
struct mistake {
	const char *begin;
	const char *why;
};

#define SINGLE_QUOTES \
	"names and strings must be in double quotes, not single quotes"
#define CURLY_QUOTES \
	"names and strings must be in straight quotes, not curly quotes"
#define COMMENT "JSON does not allow comments; remove this one"
#define INVISIBLE \
	"there is an invisible character here that is not an ordinary space"

static const struct mistake symbols[] = {
    {"'", SINGLE_QUOTES},
    {"```", "a Markdown fence (```) is not JSON; remove it"},
    {"`", SINGLE_QUOTES},
    {"\xe2\x80\x9c", CURLY_QUOTES},
    {"\xe2\x80\x9d", CURLY_QUOTES},
    {"\xe2\x80\x9e", CURLY_QUOTES},
    {"\xe2\x80\x98", CURLY_QUOTES},
    {"\xe2\x80\x99", CURLY_QUOTES},
    {"//", COMMENT},
    {"/*", COMMENT},
    {"#", COMMENT},
    {"\xc2\xa0", INVISIBLE},
    {"\xe2\x80\x8b", INVISIBLE},
    {"\xef\xbb\xbf", INVISIBLE},
};

static const struct mistake words[] = {
    {"true", "true, false and null must be lowercase"},
    {"false", "true, false and null must be lowercase"},
    {"null", "true, false and null must be lowercase"},
    {"none", "write null for a missing value"},
    {"nil", "write null for a missing value"},
    {"undefined", "write null for a missing value"},
    {"nan", "JSON has no NaN or Infinity; use null or a string"},
    {"infinity", "JSON has no NaN or Infinity; use null or a string"},
};

static bool
is_letter(char c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' ||
	       c == '$';
}

/* The last byte before this one that is no blank; 0: there is none. */
static char
byte_before(struct slice text, size_t at)
{
	struct slice before = slice_trim(slice(text.p, at));

	return before.n == 0 ? '\0' : before.p[before.n - 1];
}

static const char *
why_string(struct slice text, const struct json_fault *f)
{
	if (f->at == text.n)
		return "a string has no closing quote before the text ends";
	if (text.p[f->at] == '\n' || text.p[f->at] == '\r')
		return "a string has no closing quote on its line; write a "
		       "line break in a string as \\n";
	if (text.p[f->at] == '\t')
		return "write a tab in a string as \\t";
	if ((unsigned char)text.p[f->at] < 0x20)
		return "write a control character in a string as \\u00XX";
	if (text.p[f->at - 1] == '\\')
		return "write a backslash in a string as \\\\";
	return f->why;
}

static const char *
why_end(struct slice text)
{
	return byte_before(text, text.n) == '\0'
		   ? "the text is empty, but must be a JSON value, such as {}"
		   : "the text ends before its brackets are closed";
}

static const char *
find_symbol(struct slice rest)
{
	size_t i;

	for (i = 0; i < ARRAY_SIZE(symbols); i++)
		if (slice_starts(rest, symbols[i].begin))
			return symbols[i].why;
	return NULL;
}

static const char *
find_word(struct slice rest)
{
	size_t i, n;

	for (i = 0; i < ARRAY_SIZE(words); i++) {
		n = strlen(words[i].begin);
		if (rest.n >= n &&
		    strncasecmp(rest.p, words[i].begin, n) == 0 &&
		    (rest.n == n || !is_letter(rest.p[n])))
			return words[i].why;
	}
	return NULL;
}

static bool
is_digit(char c)
{
	return c >= '0' && c <= '9';
}

/* The comma is at that offset, or before the bracket there. */
static const char *
extra_comma(char c)
{
	return c == ',' ? "there is an extra comma here"
			: "there is an extra comma before this";
}

/* c: the byte at the error. */
static const char *
why_no_value(struct slice text, const struct json_fault *f, char c)
{
	char before = byte_before(text, f->at);

	if (before == ':' && (c == '}' || c == ','))
		return "a value is missing before this";
	if (c == ',' || (c == ']' && before == ','))
		return extra_comma(c);
	if (c == '<' && before == '\0')
		return "this is XML or HTML, not JSON";
	if (c == '+' || c == '.')
		return "a number must begin with a digit or a minus sign";
	if (is_letter(c) && before == '\0' &&
	    memchr(text.p, '=', text.n) != NULL)
		return "this is form data (name=value), not JSON";
	return is_letter(c) ? "a string must be in double quotes" : f->why;
}

static const char *
why_no_name(struct slice text, const struct json_fault *f, char c)
{
	if (c == ',' || (c == '}' && byte_before(text, f->at) == ','))
		return extra_comma(c);
	if (is_digit(c) && f->at > 1 && is_digit(text.p[f->at - 2]))
		return "a number must use a decimal point, not a comma";
	if (is_letter(c) || is_digit(c))
		return "a member name must be in double quotes";
	return f->why;
}

/* After a value. */
static const char *
why_no_comma(struct slice text, const struct json_fault *f, char c)
{
	char before = text.p[f->at - 1];

	if (is_letter(c) && is_digit(before))
		return "a number cannot contain letters; use a string for a "
		       "value with a unit";
	if (before == '"' && c != '"' && c != '}' && c != ']')
		return "a comma is missing here, or a quote inside the string "
		       "is not escaped as \\\"";
	if (c == '}' || c == ']')
		return "this bracket does not match the opening one";
	if (is_digit(c) || is_letter(c) || memchr("\"{[-", c, 4) != NULL)
		return "a comma is missing before this";
	return f->why;
}

/* After the whole value. */
static const char *
why_no_end(const struct json_fault *f, char c)
{
	if (c == ',' || c == '}' || c == ']')
		return "there is an extra comma or bracket after the value";
	if (is_digit(c) || is_letter(c) || memchr("\"{[-", c, 4) != NULL)
		return "a second value begins here; put several values in an "
		       "array: [..., ...]";
	return f->why;
}

/* Four bytes have a whole character, if one is there. */
static bool
is_bad_utf8(struct slice rest)
{
	return rest.n > 0 &&
	       json_utf8_length(slice(rest.p, MIN(rest.n, 4))) == 0;
}

/* c: the byte at the error; 0 at the text's end. */
static const char *
why_expected(struct slice text, const struct json_fault *f, char c)
{
	switch (f->want) {
	case JSON_WANT_VALUE:
		return why_no_value(text, f, c);
	case JSON_WANT_NAME:
		return why_no_name(text, f, c);
	case JSON_WANT_COMMA:
		return why_no_comma(text, f, c);
	case JSON_WANT_END:
		return why_no_end(f, c);
	case JSON_WANT_STRING:
		return why_string(text, f);
	case JSON_WANT_COLON:
	case JSON_WANT_NUMBER:
	case JSON_WANT_ROOM:
		break;
	}
	return f->why;
}

/* What people write whatever is wanted, outside of strings. */
static const char *
why_anywhere(struct slice text, const struct json_fault *f)
{
	struct slice rest = slice_from(text, f->at);
	const char *why = NULL;

	if (rest.n == 0)
		return why_end(text);
	if (f->want == JSON_WANT_VALUE || f->want == JSON_WANT_NUMBER)
		why = find_word(rest);
	return why == NULL ? find_symbol(rest) : why;
}

const char *
json_syntax_error(struct slice text, const struct json_fault *f)
{
	const char *why = encoding_why(encoding_of(text));

	if (why == NULL && is_bad_utf8(slice_from(text, f->at)))
		why = encoding_why_not_utf8(text, f->at);
	if (why == NULL && f->want != JSON_WANT_STRING)
		why = why_anywhere(text, f);
	if (why == NULL)
		why = why_expected(text, f, f->at < text.n ? text.p[f->at] : 0);
	return why;
}
