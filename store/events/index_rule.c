#include "config.h"

#include <limits.h>
#include <string.h>
#include <strings.h>

#include "lib/buf.h"
#include "lib/guid.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "store/events/index_rule.h"
#include "store/events/name.h"

#define CORRELATION "$correlationId"
#define PROPERTY    "correlationIdProperty"
#define FIRST_DASH  "first\r\n-"

static const struct {
	const char *name, *query;
} projections[INDEX_KINDS] = {
    [INDEX_CATEGORY] = {"$by_category", FIRST_DASH},
    [INDEX_TYPE] = {"$by_event_type", ""},
    [INDEX_CORRELATION] = {"$by_correlation_id",
	"{\"" PROPERTY "\":\"" CORRELATION "\"}"},
    [INDEX_CATEGORY_STREAMS] = {"$stream_by_category", FIRST_DASH},
    [INDEX_STREAMS] = {"$streams", ""},
};

const char *
index_rule_projection(enum index_kind kind)
{
	return projections[kind].name;
}

const char *
index_rule_default_query(enum index_kind kind)
{
	return projections[kind].query;
}

bool
index_rule_kind(struct slice projection, enum index_kind *kind)
{
	for (*kind = INDEX_CATEGORY; *kind <= INDEX_STREAMS; (*kind)++)
		if (slice_is(projection, projections[*kind].name))
			return true;
	return false;
}

/* Make it another rule than the default.  The id is stored in keys. */
static void
set_text(struct index_rule *r, struct slice text)
{
	char all[1 + INDEX_RULE_MAX_TEXT] = {r->is_last ? 'l' : 'f'};
	struct guid digest;
	size_t i;

	memcpy(r->text, text.p, text.n);
	r->n = text.n;
	memcpy(all + 1, text.p, text.n);
	guid_from_name(&digest, slice(all, 1 + text.n));
	for (i = 0; i < sizeof(r->id); i++)
		r->id = r->id << CHAR_BIT | digest.b[i];
	r->id |= 1;
}

static bool
is_one_character(struct slice s)
{
	size_t i;

	for (i = 1; i < s.n; i++)
		if (((unsigned char)s.p[i] & 0xc0) != 0x80)
			return false;
	return s.n > 0;
}

static bool
is_word(struct slice s, const char *in_any_case)
{
	return s.n == strlen(in_any_case) &&
	       strncasecmp(s.p, in_any_case, s.n) == 0;
}

/* A separator alone stands for the last one. */
static bool
parse_separator(struct index_rule *r, struct slice query)
{
	struct slice separator = query, which = slice_str("last");

	if (!is_one_character(query))
		which = slice_trim(slice_take(&separator, '\n'));
	if (!is_one_character(separator) ||
	    !(is_word(which, "first") || is_word(which, "last")))
		return false;
	r->is_last = is_word(which, "last");
	if (r->is_last || !slice_is(separator, "-"))
		set_text(r, separator);
	return true;
}

/*
 * A member of an object; of the kind JSON_KIND_NULL if there is none.  Of
 * several the first string counts, and $correlationId only without escapes:
 * existing indexes were numbered so.
 */
static struct json_value
find_member(struct slice object, struct slice wanted)
{
	struct json_value all, value, found = {.kind = JSON_KIND_NULL};
	bool is_literal = slice_is(wanted, CORRELATION);
	struct json_iter it;
	struct slice name;

	if (!json_parse(&all, object, NULL))
		return found;
	for (json_iter_init(&it, all); json_iter_member(&it, &name, &value);) {
		if (!(is_literal ? slice_eq : json_says)(name, wanted))
			continue;
		if (value.kind == JSON_KIND_STRING)
			return value;
		found = value;
	}
	return found;
}

static bool
parse_member(struct index_rule *r, struct slice query)
{
	struct json_value value = find_member(query, slice_str(PROPERTY));
	struct buf member = {0};
	bool is;

	if (value.kind == JSON_KIND_STRING)
		json_unescape(&member, value.text);
	is = !buf_failed(&member) && member.n > 0 &&
	     member.n <= INDEX_RULE_MAX_TEXT;
	if (is && !slice_is(buf_slice(&member), CORRELATION))
		set_text(r, buf_slice(&member));
	buf_fini(&member);
	return is;
}

bool
index_rule_parse(struct index_rule *r, struct slice query, const char **why)
{
	*r = (struct index_rule){.kind = r->kind};
	query = slice_trim(query);
	*why = "The query must be UTF-8.";
	if (!json_utf8_valid(query))
		return false;
	if (r->kind == INDEX_CATEGORY || r->kind == INDEX_CATEGORY_STREAMS) {
		*why = "The query must have two lines: \"first\" or \"last\", "
		       "then the character at which a category ends.";
		return parse_separator(r, query);
	}
	if (r->kind == INDEX_CORRELATION) {
		*why = "The query must be a JSON object whose \"" PROPERTY
		       "\" is a string of 1 to 200 bytes.";
		return query.n == 0 || parse_member(r, query);
	}
	*why = "This built-in projection has no settings: its query must be "
	       "empty.";
	return query.n == 0;
}

struct slice
index_rule_category(const struct index_rule *r, struct slice stream)
{
	size_t at, end = 0;

	if (r->id == 0)
		return name_category(stream);
	for (at = 0; at + r->n <= stream.n; at++) {
		if (memcmp(stream.p + at, r->text, r->n) != 0)
			continue;
		end = at;
		if (!r->is_last)
			break;
	}
	return slice(stream.p, end);
}

/* As .NET prints it, which leaves out zeros at the end of a fraction. */
static struct slice
trim_number(struct slice s)
{
	if (slice_find(s, '.') == s.n || slice_find(s, 'e') < s.n ||
	    slice_find(s, 'E') < s.n)
		return s;
	while (s.p[s.n - 1] == '0')
		s.n--;
	s.n -= s.p[s.n - 1] == '.';
	return s;
}

/* What follows the first CORRELATION in a text; its p is NULL without one. */
static struct slice
skip_to_correlation(struct slice text)
{
	while ((text = slice_from(text, slice_find(text, '$'))).n > 0) {
		if (slice_starts(text, CORRELATION))
			return slice_from(text, strlen(CORRELATION));
		text = slice_from(text, 1);
	}
	return slice(NULL, 0);
}

bool
index_rule_may_lack_quotes(struct slice metadata)
{
	while ((metadata = skip_to_correlation(metadata)).p != NULL)
		if (!slice_starts(metadata, "\":\"") &&
		    !slice_starts(metadata, "\": \""))
			return true;
	return false;
}

/* Most metadata has none, and need not be parsed to know that. */
bool
index_rule_correlation(
    const struct index_rule *r, struct slice metadata, struct buf *out)
{
	struct slice member =
	    r->id == 0 ? slice_str(CORRELATION) : slice(r->text, r->n);
	struct json_value value;

	if (metadata.n == 0 ||
	    (r->id == 0 && skip_to_correlation(metadata).p == NULL))
		return false;
	value = find_member(metadata, member);
	if (value.kind == JSON_KIND_STRING)
		json_unescape(out, value.text);
	else if (value.kind == JSON_KIND_NUMBER)
		buf_add_slice(out, trim_number(value.text));
	else if (value.kind == JSON_KIND_BOOL)
		buf_add_str(out, value.text.p[0] == 't' ? "True" : "False");
	return value.kind == JSON_KIND_NUMBER || value.kind == JSON_KIND_BOOL;
}
