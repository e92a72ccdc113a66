#include "config.h"

#include "store/events/link_format.h"
#include "store/events/name.h"

/*
 * Read a number that has digits only and is at most the greatest event number.
 */
static bool
parse_number(struct slice s, int64_t *out)
{
	uint64_t n = 0;
	size_t i;

	if (s.n == 0 || s.n > 19)
		return false;
	for (i = 0; i < s.n; i++) {
		if (s.p[i] < '0' || s.p[i] > '9')
			return false;
		n = n * 10 + (uint64_t)(s.p[i] - '0');
	}
	*out = (int64_t)n;
	return n <= INT64_MAX;
}

bool
link_parse(const struct event *e, int64_t *number, struct slice *stream)
{
	const char *at, *why;

	if (!slice_is(e->type, LINK_TYPE) || e->data.n == 0)
		return false;
	if ((at = memchr(e->data.p, '@', e->data.n)) == NULL)
		return false;
	*stream = slice_from(e->data, (size_t)(at - e->data.p) + 1);
	return parse_number(
		   slice(e->data.p, (size_t)(at - e->data.p)), number) &&
	       name_check(*stream, &why);
}

static bool
is_space(char c)
{
	return c == ' ' || (c >= '\t' && c <= '\r');
}

static bool
parse_signed(struct slice s, int64_t *out)
{
	bool is_negative;

	while (s.n > 0 && is_space(s.p[0]))
		s = slice_from(s, 1);
	while (s.n > 0 && is_space(s.p[s.n - 1]))
		s.n--;
	is_negative = slice_starts(s, "-");
	if (is_negative || slice_starts(s, "+"))
		s = slice_from(s, 1);
	while (s.n > 1 && s.p[0] == '0')
		s = slice_from(s, 1);
	if (!parse_number(s, out))
		return false;
	if (is_negative)
		*out = -*out;
	return true;
}

bool
link_parse_leniently(
    const struct event *e, int64_t *number, struct slice *stream)
{
	size_t at;

	if (!slice_is(e->type, LINK_TYPE) || e->data.n == 0)
		return false;
	at = slice_find(e->data, '@');
	*stream = slice_from(e->data, at + (at < e->data.n));
	return parse_signed(slice(e->data.p, at), number);
}
