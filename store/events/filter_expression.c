#include "config.h"

#include <stdio.h>

#include "lib/buf.h"
#include "store/events/filter.h"
#include "store/events/filter_expression.h"
#include "store/events/secondary_index.h"

static bool
skip_prefix(struct slice *rest, const char *text)
{
	if (!slice_starts(*rest, text))
		return false;
	*rest = slice_from(*rest, strlen(text));
	return true;
}

static bool
is_letter_or_digit(char c)
{
	return (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') ||
	       (c >= 'a' && c <= 'z');
}

/*
 * Read literal characters, escaped or not, up to one that is special.  False:
 * there are too many, or one of another kind.
 */
static bool
read_literal(struct slice *rest, char buffer[FILTER_MAX], struct slice *literal)
{
	size_t n = 0;

	for (; rest->n > 0; *rest = slice_from(*rest, 1)) {
		if (memchr(".[]{}()*+?|^$", *rest->p, 13) != NULL)
			break;
		if (skip_prefix(rest, "\\") &&
		    (rest->n == 0 || is_letter_or_digit(*rest->p) ||
			(unsigned char)*rest->p >= 0x80))
			return false;
		if (n == FILTER_MAX)
			return false;
		buffer[n++] = *rest->p;
	}
	*literal = slice(buffer, n);
	return true;
}

/*
 * Read a regular expression that is a list of names, or of their beginnings.
 * False: it is none such.
 */
static bool
read_names(struct filter_list *l, struct slice rest, bool are_whole)
{
	char buffer[FILTER_MAX];
	struct filter_name name;
	bool is_group;

	l->n = 0;
	if (!skip_prefix(&rest, "^"))
		return false;
	is_group = skip_prefix(&rest, "(?:") || skip_prefix(&rest, "(");
	do {
		if (!read_literal(&rest, buffer, &name.text))
			return false;
		name.is_prefix = skip_prefix(&rest, ".*") || !are_whole;
		if (!filter_add(l, &name))
			return false;
	} while (is_group && skip_prefix(&rest, "|"));
	if (is_group && !skip_prefix(&rest, ")"))
		return false;
	if (are_whole)
		return slice_is(rest, "$");
	return rest.n == 0 || slice_is(rest, ".*") || slice_is(rest, ".*$");
}

static bool
add_prefixes(struct filter_list *l, const struct filter_expression *x,
    char why[PATTERN_WHY_SIZE])
{
	struct filter_name name = {.is_prefix = true};
	size_t i;

	for (i = 0; i < x->nprefixes; i++) {
		name.text = x->prefixes[i];
		if (filter_add(l, &name))
			continue;
		snprintf(why, PATTERN_WHY_SIZE,
		    "A filter's prefixes can total at most %d bytes, counting "
		    "2 extra for each, and must not contain NUL.",
		    FILTER_MAX_LONG);
		return false;
	}
	if (x->nprefixes == 0)
		snprintf(why, PATTERN_WHY_SIZE,
		    "A filter needs a regular expression or a prefix.");
	return x->nprefixes > 0;
}

static bool
add_regex(struct filter_list *l, struct pattern **p, struct slice regex,
    char why[PATTERN_WHY_SIZE])
{
	if (regex.n > FILTER_MAX_REGEX) {
		snprintf(why, PATTERN_WHY_SIZE,
		    "A filter's regular expression can be at most %d bytes "
		    "long.",
		    FILTER_MAX_REGEX);
		return false;
	}
	/*
	 * The Java client 1.1 sends a prefix as a regular expression, without
	 * quoting it.  Read that way, an index's name would never match.
	 */
	if (slice_starts(regex, USER_INDEX_PREFIX) &&
	    memchr(regex.p, '|', regex.n) == NULL &&
	    filter_add(
		l, &(struct filter_name){.text = regex, .is_prefix = true}))
		return true;
	if (read_names(l, regex, false) || read_names(l, regex, true))
		return true;
	l->n = 0;
	return pattern_new(p, regex, why);
}

bool
filter_expression_parse(const struct filter_expression *x, struct filter *f,
    char why[PATTERN_WHY_SIZE])
{
	struct filter_list *l = x->by_type ? &f->types : &f->streams;
	struct pattern **p = x->by_type ? &f->type_pattern : &f->stream_pattern;

	*f = (struct filter){.with_system = true};
	if (x->regex.n > 0 ? add_regex(l, p, x->regex, why)
			   : add_prefixes(l, x, why))
		return true;
	filter_fini(f);
	return false;
}

void
filter_expression_quote(struct buf *b, struct slice text)
{
	size_t i;

	for (i = 0; i < text.n; i++) {
		if (memchr(".[]{}()*+?|^$\\", text.p[i], 14) != NULL)
			buf_add_char(b, '\\');
		buf_add_char(b, text.p[i]);
	}
}
