#include "config.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "lib/encoding.h"
#include "lib/json/json.h"
#include "lib/json/lenient.h"

#define NUMBER_SIZE 400

static bool read_value(struct lenient_json *);

static bool
give_up(struct lenient_json *r)
{
	r->status = LENIENT_JSON_UNKNOWN;
	return false;
}

/* The next byte; 0 at the end. */
static int
peek_byte(const struct lenient_json *r)
{
	return r->rest.n > 0 ? (unsigned char)r->rest.p[0] : 0;
}

/* A character beyond ASCII may be a blank or a letter to KurrentDB. */
static bool
reject_byte(struct lenient_json *r)
{
	if (!isascii(peek_byte(r)))
		return give_up(r);
	r->status = LENIENT_JSON_INVALID;
	return false;
}

static struct slice
read_bytes(struct lenient_json *r, size_t n)
{
	struct slice bytes = slice(r->rest.p, n);

	r->rest = slice_from(r->rest, n);
	return bytes;
}

static bool
skip_text(struct lenient_json *r, const char *text)
{
	if (!slice_starts(r->rest, text))
		return false;
	read_bytes(r, strlen(text));
	return true;
}

static bool
skip_comment(struct lenient_json *r)
{
	bool is_block = skip_text(r, "/*");

	if (!is_block && !skip_text(r, "//"))
		return false;
	while (r->rest.n > 0 &&
	       !(is_block ? skip_text(r, "*/")
			  : skip_text(r, "\n") || skip_text(r, "\r")))
		read_bytes(r, 1);
	r->has_comment = true;
	return true;
}

static void
skip_blanks(struct lenient_json *r)
{
	do {
		while (r->rest.n > 0 &&
		       (isspace(peek_byte(r)) || peek_byte(r) == 0))
			read_bytes(r, 1);
	} while (r->depth > 1 && skip_comment(r));
}

/* After a backslash. */
static bool
read_escape(struct lenient_json *r, struct buf *out)
{
	int c = peek_byte(r), digits = c == 'u' ? 4 : 0;

	if (c == 0 || strchr("btnfr\\\"'/u", c) == NULL)
		return reject_byte(r);
	if (c != '\'')
		buf_add_char(out, '\\');
	buf_add_slice(out, read_bytes(r, 1));
	for (; digits > 0 && isxdigit(peek_byte(r)); digits--)
		buf_add_slice(out, read_bytes(r, 1));
	return digits == 0 || reject_byte(r);
}

static bool
read_string(struct lenient_json *r, struct buf *out)
{
	const char quote[] = {read_bytes(r, 1).p[0], '\0'};

	buf_add_char(out, '"');
	while (!skip_text(r, quote)) {
		if (r->rest.n == 0)
			return reject_byte(r);
		if (peek_byte(r) < ' ' || peek_byte(r) == '"')
			json_escape(out, read_bytes(r, 1));
		else if (!skip_text(r, "\\"))
			buf_add_slice(out, read_bytes(r, 1));
		else if (!read_escape(r, out))
			return false;
	}
	buf_add_char(out, '"');
	return true;
}

static bool
is_at_quote(const struct lenient_json *r)
{
	return peek_byte(r) == '"' || peek_byte(r) == '\'';
}

/* Letters, digits and these other characters. */
static struct slice
read_word(struct lenient_json *r, const char *others)
{
	struct slice word = slice(r->rest.p, 0);
	int c;

	while ((c = peek_byte(r)) != 0 && isascii(c) &&
	       (isalnum(c) || strchr(others, c) != NULL))
		word.n += read_bytes(r, 1).n;
	return word;
}

/* With its colon. */
static bool
read_name(struct lenient_json *r, struct buf *out)
{
	struct slice word = read_word(r, "_$");

	if (word.n > 0)
		json_quote(out, word);
	else if (!(is_at_quote(r) ? read_string(r, out) : reject_byte(r)))
		return false;
	skip_blanks(r);
	return skip_text(r, ":") || reject_byte(r);
}

/* A number that JSON does not allow, such as 0x10, 010 or .5. */
static bool
convert_number(struct lenient_json *r, struct slice word)
{
	char text[NUMBER_SIZE] = "", *end;
	int64_t whole;
	double real;

	if (word.n >= sizeof(text))
		return give_up(r);
	memcpy(text, word.p, word.n);
	if (strspn(text, "-.0123456789") == 0)
		return reject_byte(r);
	errno = 0;
	whole = strtoll(text, &end, text[0] == '0' ? 0 : 10);
	if (*end == '\0') {
		buf_add_int(&r->value, whole);
		return errno == 0 || give_up(r);
	}
	real = strtod(text, &end);
	if (*end != '\0' || !isfinite(real) || strpbrk(text, "xX") != NULL ||
	    (text[0] == '0' && isdigit((unsigned char)text[1])))
		return reject_byte(r);
	buf_printf(&r->value, "%.16e", real);
	return true;
}

/* A value may be left out before a comma. */
static bool
read_scalar(struct lenient_json *r)
{
	struct slice word = read_word(r, "+-.");
	struct json_value unused;

	if (slice_is(word, "new"))
		return give_up(r);
	if (slice_is(word, "undefined") || slice_is(word, "NaN") ||
	    slice_is(word, "Infinity") || slice_is(word, "-Infinity") ||
	    (word.n == 0 && peek_byte(r) == ','))
		word = slice_str("null");
	if (!json_parse(&unused, word, NULL))
		return convert_number(r, word);
	buf_add_slice(&r->value, word);
	return true;
}

/* Whether another member or element comes before the closing bracket. */
static bool
has_item(struct lenient_json *r, const char *bracket, bool is_first)
{
	bool is_separated;

	skip_blanks(r);
	is_separated = is_first || skip_text(r, ",");
	skip_blanks(r);
	return !skip_text(r, bracket) && (is_separated || reject_byte(r));
}

static bool
read_container(struct lenient_json *r)
{
	const bool is_object = peek_byte(r) == '{';
	const char *bracket = is_object ? "}" : "]";
	size_t i;

	if (++r->depth > JSON_DEPTH_MAX)
		return give_up(r);
	buf_add_slice(&r->value, read_bytes(r, 1));
	for (i = 0; has_item(r, bracket, i == 0); i++) {
		buf_add_str(&r->value, i == 0 ? "" : ",");
		if (is_object && !read_name(r, &r->value))
			return false;
		buf_add_str(&r->value, is_object ? ":" : "");
		if (!read_value(r))
			return false;
	}
	buf_add_str(&r->value, bracket);
	r->depth--;
	return r->status == LENIENT_JSON_OK;
}

static bool
read_value(struct lenient_json *r)
{
	skip_blanks(r);
	if (peek_byte(r) == '{' || peek_byte(r) == '[')
		return read_container(r);
	return is_at_quote(r) ? read_string(r, &r->value) : read_scalar(r);
}

void
lenient_json_init(struct lenient_json *r, struct slice bytes)
{
	const enum encoding encoding = encoding_of(bytes);
	struct buf converted = {0};

	*r = (struct lenient_json){.depth = 1};
	if ((encoding == ENCODING_UTF16_LE || encoding == ENCODING_UTF16_BE) &&
	    (slice_starts(bytes, "\xff\xfe") ||
		slice_starts(bytes, "\xfe\xff"))) {
		encoding_add_utf16(&converted, bytes, encoding);
		bytes = buf_slice(&converted);
	}
	json_utf8_repair(&r->text, encoding_skip_bom(bytes));
	buf_fini_part(&converted, &r->text);
	r->rest = buf_slice(&r->text);
	skip_blanks(r);
	if (buf_failed(&r->text))
		give_up(r);
	else if (!skip_text(r, "{"))
		reject_byte(r);
}

void
lenient_json_fini(struct lenient_json *r)
{
	buf_fini(&r->text);
	buf_fini(&r->name);
	buf_fini(&r->value);
}

bool
lenient_json_next(struct lenient_json *r)
{
	if (r->status != LENIENT_JSON_OK || !has_item(r, "}", r->name.n == 0))
		return false;
	buf_reset(&r->name);
	buf_reset(&r->value);
	r->has_comment = false;
	if (!read_name(r, &r->name) || !read_value(r))
		return false;
	return (!buf_failed(&r->name) && !buf_failed(&r->value)) || give_up(r);
}
