#include "config.h"

#include <stdio.h>
#include <stdlib.h>

#include "lib/clock.h"
#include "lib/hex.h"
#include "lib/json/pointer.h"
#include "store/events/comparison.h"

#define SCALAR_SIZE 80
#define DATE_LEN    10

/* A long double holds every integer of 64 bits. */
struct ordinal {
	enum { UNORDERED, NUMBER, TIME } kind;
	long double value;
};

struct comparison {
	struct slice pointer, sign, operand;
	struct ordinal bound;
	size_t values, matches; /* at the pointer */
};

static bool
parse_time(int64_t *ticks, char text[SCALAR_SIZE], size_t n)
{
	if (clock_parse(ticks, slice(text, n)))
		return true;
	/* An unescaped plus sign in an address arrives as a blank. */
	if (n > DATE_LEN + strlen("+00:00") &&
	    text[n - strlen("+00:00")] == ' ')
		text[n - strlen("+00:00")] = '+';
	else
		snprintf(text + n, SCALAR_SIZE - n, "%s",
		    n == DATE_LEN ? "T00:00:00Z" : "Z");
	return clock_parse(ticks, slice_str(text));
}

static struct ordinal
parse_ordinal(struct slice s)
{
	char text[SCALAR_SIZE] = "", *end;
	long double number;
	int64_t ticks;

	s = slice_trim(s);
	if (s.n == 0 || s.n >= sizeof(text))
		return (struct ordinal){.kind = UNORDERED};
	memcpy(text, s.p, s.n);
	number = strtold(text, &end);
	if (end == text + s.n && strspn(text, "+-.eE0123456789") == s.n)
		return (struct ordinal){NUMBER, number};
	if (parse_time(&ticks, text, s.n))
		return (struct ordinal){TIME, (long double)ticks};
	return (struct ordinal){.kind = UNORDERED};
}

static bool
is_ordering(char c)
{
	return c == '<' || c == '>';
}

/* Replace a pointer that starts with # by what it stands for, in out. */
static bool
decode_fragment(struct slice *pointer, char out[JSON_POINTER_MAX])
{
	size_t i, n = 0;
	int byte;

	for (i = 1; i < pointer->n; i++) {
		byte = (unsigned char)pointer->p[i];
		if (byte == '%') {
			byte = i + 2 < pointer->n ? hex_byte(pointer->p + i + 1)
						  : -1;
			i += 2;
		}
		if (byte < 0 || n == JSON_POINTER_MAX)
			return false;
		out[n++] = (char)byte;
	}
	*pointer = slice(out, n);
	return json_pointer_is_valid(*pointer);
}

/* The operator ends at the first =, or else at the last < or >. */
static bool
parse_comparison(
    struct comparison *c, struct slice text, char room[JSON_POINTER_MAX])
{
	size_t end = slice_find(text, '=') + 1, begin;

	if (end > text.n)
		for (end = text.n; end > 0 && !is_ordering(text.p[end - 1]);)
			end--;
	if (end < 2)
		return false;
	begin = end - 1;
	begin -= text.p[begin] == '=' &&
		 (is_ordering(text.p[begin - 1]) || text.p[begin - 1] == '!');
	*c = (struct comparison){.pointer = {text.p, begin},
	    .sign = {text.p + begin, end - begin},
	    .operand = slice_from(text, end)};
	if (is_ordering(text.p[begin])) {
		c->pointer = slice_trim(c->pointer);
		c->bound = parse_ordinal(c->operand);
	}
	return (slice_starts(c->pointer, "#")
		       ? decode_fragment(&c->pointer, room)
		       : json_pointer_is_valid(slice(text.p, end - 1))) &&
	       c->pointer.n > 0 &&
	       (!is_ordering(text.p[begin]) || c->bound.kind != UNORDERED);
}

bool
comparison_is_valid(struct slice text)
{
	char room[JSON_POINTER_MAX];
	struct comparison unused;

	return parse_comparison(&unused, text, room);
}

/* A json_pointer_each_f. */
static void
compare_value(void *arg, struct slice text)
{
	struct comparison *c = arg;
	struct ordinal v;

	c->values++;
	if (c->bound.kind == UNORDERED) {
		c->matches += slice_eq(text, c->operand);
	} else if ((v = parse_ordinal(text)).kind == c->bound.kind) {
		const char order = v.value < c->bound.value   ? '<'
				   : v.value > c->bound.value ? '>'
							      : '=';

		c->matches += slice_find(c->sign, order) < c->sign.n;
	}
}

/* In /a!=1, the member may also be called "a!". */
enum err
comparison_test(struct slice text, struct json_value document)
{
	struct comparison c, literal = {.operand = text};
	char room[JSON_POINTER_MAX];

	if (!parse_comparison(&c, text, room))
		return ERR_NO_EVENT;
	literal.pointer = slice_take(&literal.operand, '=');
	if (!json_pointer_each(document, c.pointer, compare_value, &c) ||
	    (c.sign.n > 1 && *text.p != '#' &&
		!json_pointer_each(
		    document, literal.pointer, compare_value, &literal)))
		return ERR_NO_MEMORY;
	if (*c.sign.p == '!')
		c.matches = c.values > 0 && c.matches == 0;
	return c.matches + literal.matches > 0 ? ERR_OK : ERR_NO_EVENT;
}
