/*
 * conversion - ToNumber and ToPrimitive of ECMA-262, 7.1: see value.h.
 */
#include "config.h"

#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/array_size.h"
#include "lib/hex.h"
#include "lib/javascript/value.h"

#define NUMBER_SIZE 32

/* Between these powers of ten, a number is printed without an exponent. */
#define MIN_PLAIN_EXPONENT (-6)
#define MAX_PLAIN_EXPONENT 20

/* The bytes of the white space that it starts with; 0: there is none. */
static size_t
measure_blank(struct slice s)
{
	static const char *const wide[] = {"\u00a0", "\u1680", "\u2028",
	    "\u2029", "\u202f", "\u205f", "\u3000", "\ufeff"};
	size_t i;

	if ((unsigned char)*s.p < 0x80)
		return *s.p == ' ' || (*s.p >= '\t' && *s.p <= '\r');
	for (i = 0; i < ARRAY_SIZE(wide); i++)
		if (slice_starts(s, wide[i]))
			return strlen(wide[i]);
	/* U+2000 to U+200A */
	return slice_starts(s, "\xe2\x80") && (unsigned char)s.p[2] <= 0x8a ? 3
									    : 0;
}

static struct slice
trim_blanks(struct slice s)
{
	size_t at = 0, end = 0, n;

	while (s.n > 0 && (n = measure_blank(s)) > 0)
		s = slice_from(s, n);
	while (at < s.n)
		if ((n = measure_blank(slice_from(s, at))) > 0)
			at += n;
		else
			end = ++at;
	return slice(s.p, end);
}

/* Digits that do not fit leave a last bit, so that it is rounded only once. */
static double
parse_radix(struct slice digits, int radix)
{
	double scale = 1;
	uint64_t n = 0;
	size_t i;
	int digit;

	for (i = 0; i < digits.n; i++) {
		if ((digit = hex_value(digits.p[i])) < 0 || digit >= radix)
			return (double)NAN;
		if (n >> 60 == 0) {
			n = n * (uint64_t)radix + (uint64_t)digit;
		} else {
			n |= digit != 0;
			scale *= radix;
		}
	}
	return (double)n * scale;
}

/* strtod() would also take "inf", "nan" and hexadecimal fractions. */
static struct js_value
parse_decimal(struct slice s)
{
	struct js_value v = js_number((double)NAN);
	char *text = strndup(s.p, s.n), *end;
	double n;

	if (text == NULL)
		return (struct js_value){.kind = JS_NO_MEMORY};
	n = strtod(text, &end);
	if ((size_t)(end - text) == s.n &&
	    (strspn(text, "0123456789+-.eE") == s.n ||
		strcmp(text + strspn(text, "+-"), "Infinity") == 0))
		v.number = n;
	free(text);
	return v;
}

struct js_value
js_to_number(const struct js_value *v)
{
	static const char letters[] = "bBoOxX";
	static const int radixes[] = {2, 8, 16};
	const char *letter;
	struct slice s;

	assert(v->kind <= JS_STRING);
	if (v->kind != JS_STRING)
		return js_number(
		    v->kind == JS_UNDEFINED ? (double)NAN : v->number);
	s = trim_blanks(v->text);
	if (s.n > 2 && *s.p == '0' &&
	    (letter = memchr(letters, s.p[1], strlen(letters))) != NULL)
		return js_number(parse_radix(
		    slice_from(s, 2), radixes[(letter - letters) / 2]));
	return s.n > 0 ? parse_decimal(s) : js_number(0);
}

/*
 * The fewest digits that identify a positive number; returns its exponent.  At
 * a power of two, those may be the ones above the nearest.
 */
static int
find_digits(char digits[NUMBER_SIZE], double n)
{
	int precision = 0, exponent;
	char *e;

	do {
		snprintf(digits, NUMBER_SIZE, "%.*e", precision, n);
		e = digits + strcspn(digits, "e");
		if (strtod(digits, NULL) < n && e[-1] < '9')
			e[-1]++;
	} while (islessgreater(strtod(digits, NULL), n) &&
		 ++precision < DBL_DECIMAL_DIG);
	exponent = (int)strtol(e + 1, NULL, 10);
	*e = '\0';
	if (precision > 0)
		memmove(digits + 1, digits + 2, strlen(digits) - 1);
	return exponent;
}

static void
add_number(struct buf *b, double n)
{
	static const char zeros[] = "00000000000000000000";
	char digits[NUMBER_SIZE];
	int exponent, length;

	buf_add(b, "-", n < 0);
	if (isinf(n)) {
		buf_add_str(b, "Infinity");
		return;
	}
	exponent = find_digits(digits, signbit(n) ? -n : n);
	length = (int)strlen(digits);
	if (exponent < MIN_PLAIN_EXPONENT || exponent > MAX_PLAIN_EXPONENT)
		buf_printf(b, "%c%s%se%+d", *digits, length > 1 ? "." : "",
		    digits + 1, exponent);
	else if (exponent < 0)
		buf_printf(b, "0.%.*s%s", -exponent - 1, zeros, digits);
	else if (exponent + 1 >= length)
		buf_printf(b, "%s%.*s", digits, exponent + 1 - length, zeros);
	else
		buf_printf(
		    b, "%.*s.%s", exponent + 1, digits, digits + exponent + 1);
}

static bool add_text(struct buf *, const struct js_value *);

static bool
add_elements(struct buf *b, struct slice json)
{
	struct json_value element;
	struct json_iter it;
	struct js_value v;
	bool has_text = true;
	size_t i;

	json_iter_init(&it, (struct json_value){JSON_KIND_ARRAY, json});
	for (i = 0; has_text && json_iter_next(&it, &element); i++) {
		buf_add(b, ",", i > 0);
		v = js_from_json(element);
		has_text = add_text(b, &v);
		js_fini(&v);
	}
	return has_text;
}

/* As join() does.  False: it throws, since a member hides toString(). */
static bool
add_text(struct buf *b, const struct js_value *v)
{
	struct js_value own = {.kind = JS_UNDEFINED};

	if (v->kind == JS_ARRAY)
		return add_elements(b, v->text);
	if (v->kind == JS_OBJECT) {
		own = js_member(v, slice_str("toString"));
		js_fini(&own);
		buf_add_str(b, "[object Object]");
	} else if (v->kind == JS_STRING) {
		buf_add_slice(b, v->text);
	} else if (v->kind == JS_NUMBER) {
		add_number(b, v->number);
	} else if (v->kind == JS_BOOLEAN) {
		buf_add_str(b, v->number > 0 ? "true" : "false");
	} else if (v->kind == JS_NO_MEMORY) {
		buf_fail(b);
	}
	return own.kind == JS_UNDEFINED;
}

void
js_to_primitive(struct js_value *v)
{
	struct buf text = {0};
	bool has_text;

	if (v->kind != JS_ARRAY && v->kind != JS_OBJECT)
		return;
	has_text = add_text(&text, v);
	*v = js_take_string(&text);
	if (!has_text)
		v->kind = JS_THROWN;
}
