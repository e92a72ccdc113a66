#include "config.h"

#include "fcgi/auth/projector.h"
#include "fcgi/http/etag.h"
#include "fcgi/http/filtering.h"
#include "fcgi/http/options.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/uri.h"
#include "lib/array_size.h"
#include "lib/clock.h"
#include "lib/json/json.h"
#include "store/events/comparison.h"
#include "store/events/filter.h"
#include "store/events/filter_expression.h"
#include "store/events/query.h"
#include "store/events/secondary_index.h"

#define MAX_TIME 64

static bool
read_list(struct request *r, const char *name, struct filter_list *list)
{
	struct slice text = slice("", 0);

	uri_query_list(&r->uri, name, &text);
	if (filter_list_set(list, text))
		return true;
	return fail_because(r, ERR_INVALID,
	    "type and stream must be comma-separated lists of names, at most "
	    "2000 bytes in total; order-* matches every name with that "
	    "prefix.");
}

/*
 * A zone that was typed as +01:00 comes with a blank: no time has one so near
 * its end.
 */
static struct slice
repair_zone(char *scratch, struct slice text)
{
	size_t zone = strlen("+00:00");

	if (text.n <= zone || text.n > MAX_TIME || text.p[text.n - zone] != ' ')
		return text;
	memcpy(scratch, text.p, text.n);
	scratch[text.n - zone] = '+';
	return slice(scratch, text.n);
}

bool
filtering_parse_time(struct slice text, int64_t *ticks)
{
	char scratch[MAX_TIME];

	return filter_since_parse(ticks, repair_zone(scratch, text));
}

static bool
read_time(struct request *r, const char *name, int64_t *ticks)
{
	struct slice text = request_query(r, name);

	*ticks = 0;
	if (text.n == 0 || filtering_parse_time(text, ticks))
		return true;
	return fail_format(r, ERR_INVALID,
	    "%s must be a time with a time zone, such as "
	    "2026-01-31T08:00:00Z.",
	    name);
}

static bool
read_conditions(
    struct request *r, const char *name, struct filter_conditions *c)
{
	struct slice rest = r->uri.query, text;

	for (c->n = 0; uri_query_next(&r->uri, &rest, name, &text);) {
		if (text.n == 0)
			continue;
		if (c->n == FILTER_MAX_CONDITIONS)
			return fail_format(r, ERR_INVALID,
			    "%s can be given at most %d times.", name,
			    FILTER_MAX_CONDITIONS);
		if (strcmp(name, "where") == 0 && !comparison_is_valid(text))
			return fail_because(r, ERR_INVALID,
			    "where must be " COMPARISON_SYNTAX ".");
		c->texts[c->n++] = text;
	}
	return true;
}

static bool
read_user_index(struct request *r, struct filter *f)
{
	f->user_index = user_index_strip_prefix(request_query(r, "index"));
	return f->user_index.n == 0 ||
	       (r->uri.nsegments > 1 && slice_is(r->uri.segments[1], "$all")) ||
	       fail_because(r, ERR_INVALID, "index applies only to $all.");
}

static bool
read_content(struct request *r, struct filter *f)
{
	struct slice with_tags = request_query(r, "withTags");

	f->shows_tags = header_is(with_tags, "true");
	if (with_tags.n > 0 && !f->shows_tags && !header_is(with_tags, "false"))
		return fail_because(
		    r, ERR_INVALID, "withTags must be true or false.");
	if (!read_conditions(r, "contains", &f->contains) ||
	    !read_conditions(r, "where", &f->where) || !read_user_index(r, f) ||
	    !read_time(r, "until", &f->until))
		return false;
	/* 0 means no limit, so the epoch itself becomes the tick after it. */
	f->until += f->until == 0 && request_query(r, "until").n > 0;
	return true;
}

/* The query of all tag parameters.  A comma is part of a tag. */
static void
print_tag_query(struct buf *b, struct request *r)
{
	struct slice rest = r->uri.query, tag;
	const char *between = "";

	buf_add_str(b, "{\"items\":[{\"tags\":[");
	while (uri_query_next(&r->uri, &rest, "tag", &tag)) {
		buf_add_str(b, between);
		json_quote(b, tag);
		between = ",";
	}
	buf_add_str(b, "]}]}");
}

static bool
read_tags(struct request *r, struct filter *f)
{
	struct slice text = request_query(r, "query");
	bool has_tag = request_query(r, "tag").n > 0;
	struct buf json = {0};
	const char *why = NULL;

	if (has_tag && text.n > 0)
		return fail_because(
		    r, ERR_INVALID, "Use either tag or query, not both.");
	if (!has_tag && text.n == 0)
		return true;
	if (has_tag)
		print_tag_query(&json, r);
	if (!buf_failed(&json))
		f->query = query_parse(has_tag ? buf_slice(&json) : text, &why);
	buf_fini(&json);
	f->shows_tags = true;
	if (f->query != NULL)
		return true;
	return why == NULL ? fail_with(r, ERR_NO_MEMORY)
			   : fail_because(r, ERR_INVALID, why);
}

/* Only rill-projector can ask for this. */
static void
read_hidden_since(struct request *r, struct filter *f)
{
	int64_t position = 0;

	f->shows_hidden =
	    projector_is_caller(r) &&
	    header_number(request_query(r, "hiddenSince"), &position) &&
	    position >= 0;
	f->hidden_since = (uint64_t)position;
}

bool
filtering_read(struct request *r, struct filter *f)
{
	f->type_pattern = f->stream_pattern = NULL;
	f->query = NULL;
	f->with_system = false;
	f->keeps_links = r->as_kurrentdb;
	read_hidden_since(r, f);
	return read_list(r, "type", &f->types) &&
	       read_list(r, "stream", &f->streams) &&
	       read_time(r, "since", &f->since) && options_check_rules(r) &&
	       read_content(r, f) && read_tags(r, f);
}

/* Add names or prefixes that have commas between them. */
static bool
add_names(struct filter_list *l, struct slice rest, bool are_prefixes)
{
	struct filter_name name = {.is_prefix = are_prefixes};

	if (slice_starts(rest, USER_INDEX_PREFIX)) /* a value may have commas */
		return filter_add(l, &(struct filter_name){rest, are_prefixes});
	while (rest.n > 0) {
		name.text = slice_take(&rest, ',');
		if (name.text.n > 0 && !filter_add(l, &name))
			return false;
	}
	return l->n > 0;
}

static bool
read_names(
    struct request *r, struct filter *f, bool is_of_type, bool are_prefixes)
{
	*f = (struct filter){.with_system = true};
	if (add_names(is_of_type ? &f->types : &f->streams,
		request_query(r, "data"), are_prefixes))
		return true;
	filter_fini(f);
	return fail_because(r, ERR_INVALID,
	    "data must be a comma-separated list of at least one name or "
	    "prefix. A name in a set cannot end with *.");
}

static bool
read_regex(
    struct request *r, struct filter *f, const struct filter_expression *x)
{
	char why[PATTERN_WHY_SIZE];

	return filter_expression_parse(x, f, why) ||
	       fail_because(r, ERR_INVALID, why);
}

bool
filtering_read_expression(struct request *r, struct filter *f)
{
	struct filter_expression x = {
	    .by_type = true, .regex = slice_str("^[^$]")};
	struct slice text;

	if (uri_query(&r->uri, "exclude-system-events", &text))
		return header_is(text, "true")
			   ? read_regex(r, f, &x)
			   : fail_because(r, ERR_INVALID,
				 "exclude-system-events can only be true.");
	text = request_query(r, "context");
	x.by_type = slice_is(text, "eventtype");
	if (!x.by_type && !slice_is(text, "streamid"))
		return fail_because(
		    r, ERR_INVALID, "context must be streamid or eventtype.");
	text = request_query(r, "type");
	if (slice_is(text, "prefix") || (slice_is(text, "set") && !x.by_type))
		return read_names(r, f, x.by_type, slice_is(text, "prefix"));
	if (!slice_is(text, "regex"))
		return fail_because(r, ERR_INVALID,
		    "type must be regex or prefix, or set if context is "
		    "streamid.");
	x.regex = request_query(r, "data");
	return read_regex(r, f, &x);
}

void
filtering_print_expression(struct buf *b, struct request *r)
{
	static const char *const names[] = {
	    "context", "type", "data", "exclude-system-events"};
	struct slice value;
	char separator = '?';
	size_t i;

	for (i = 0; i < ARRAY_SIZE(names); i++) {
		if (!uri_query(&r->uri, names[i], &value))
			continue;
		buf_printf(b, "%c%s=", separator, names[i]);
		uri_escape(b, value);
		separator = '&';
	}
}

static char
print_list(struct buf *b, const char *name, const struct filter_list *l,
    char separator)
{
	struct slice rest = filter_list_text(l);
	struct filter_name wanted;
	char between = '=';

	if (l->n == 0)
		return separator;
	buf_add_char(b, separator);
	buf_add_str(b, name);
	if (l->whole > 0) {
		buf_add_char(b, between);
		uri_escape(b, slice_from(rest, l->whole));
		return '&';
	}
	while (filter_next(&rest, &wanted)) {
		buf_add_char(b, between);
		uri_escape(b, wanted.text);
		if (wanted.is_prefix)
			buf_add_char(b, '*');
		between = ',';
	}
	return '&';
}

static char
print_value(struct buf *b, const char *name, struct slice value, char separator)
{
	if (value.n == 0)
		return separator;
	buf_printf(b, "%c%s=", separator, name);
	uri_escape(b, value);
	return '&';
}

static char
print_time(struct buf *b, const char *name, int64_t ticks, char separator)
{
	char text[CLOCK_TEXT_SIZE];

	if (ticks == 0)
		return separator;
	clock_print(text, ticks);
	buf_printf(b, "%c%s=%s", separator, name, text);
	return '&';
}

void
filtering_print(struct buf *b, const struct filter *f, char separator)
{
	size_t i;

	separator = print_list(b, "type", &f->types, separator);
	separator = print_list(b, "stream", &f->streams, separator);
	if (f->keeps_links) {
		buf_printf(b, "%crules=" OPTIONS_KURRENTDB_RULES, separator);
		separator = '&';
	}
	if (f->shows_hidden) {
		buf_printf(b, "%chiddenSince=", separator);
		buf_add_int(b, (int64_t)f->hidden_since);
		separator = '&';
	}
	separator = print_time(b, "since", f->since, separator);
	separator = print_time(b, "until", f->until, separator);
	for (i = 0; i < f->contains.n; i++)
		separator =
		    print_value(b, "contains", f->contains.texts[i], separator);
	for (i = 0; i < f->where.n; i++)
		separator =
		    print_value(b, "where", f->where.texts[i], separator);
	separator = print_value(b, "index", f->user_index, separator);
	if (f->query != NULL)
		print_value(b, "query", f->query->json, separator);
	else if (f->shows_tags)
		print_value(b, "withTags", slice_str("true"), separator);
}

/* A plain char is unsigned on arm64, which would give other tags there. */
static void
mix_text(struct etag *tag, struct slice text)
{
	size_t i;

	etag_mix(tag, (int64_t)text.n);
	for (i = 0; i < text.n; i++)
		etag_mix(tag, (signed char)text.p[i]);
}

void
filtering_mix(struct etag *tag, const struct filter *f, struct page *pg)
{
	size_t i;

	for (i = 0; f->shows_tags && i < page_count(pg); i++)
		mix_text(tag, page_entry(pg, i)->tags);
	if (filter_is_selective(f)) {
		mix_text(tag, filter_list_text(&f->types));
		mix_text(tag, filter_list_text(&f->streams));
	}
	/* Its events can change although $all does not. */
	for (i = 0; filter_user_index(f).n > 0 && i < page_count(pg); i++)
		etag_mix(tag, (int64_t)page_entry(pg, i)->event.position);
	if (f->since != 0)
		etag_mix(tag, f->since);
	if (f->keeps_links)
		etag_mix(tag, -1);
}
