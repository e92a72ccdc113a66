#include "config.h"

#include <stdio.h>

#include "lib/buf.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "store/events/filter.h"
#include "store/events/filter_expression.h"
#include "store/events/filter_json.h"

/* The names of an array have FILTER_COMMA between them. */
static bool
join_names(struct buf *b, struct json_value v)
{
	struct json_value each;
	struct json_iter it;

	if (v.kind == JSON_KIND_STRING) {
		json_unescape(b, v.text);
		return true;
	}
	if (v.kind != JSON_KIND_ARRAY)
		return false;
	for (json_iter_init(&it, v); json_iter_next(&it, &each);) {
		if (each.kind != JSON_KIND_STRING)
			return false;
		if (b->n > 0)
			buf_add_char(b, FILTER_COMMA);
		json_unescape(b, each.text);
	}
	return true;
}

static bool
read_list(struct filter_list *l, struct json_value v)
{
	struct buf names = {0};
	bool is = join_names(&names, v) && !buf_failed(&names) && names.n > 0 &&
		  filter_list_set(l, buf_slice(&names));

	buf_fini(&names);
	return is;
}

static bool
read_regex(struct filter *f, struct json_value v, bool by_type,
    char why[PATTERN_WHY_SIZE])
{
	struct filter_expression x = {.by_type = by_type};
	struct buf text = {0};
	bool is;

	if (v.kind == JSON_KIND_STRING)
		json_unescape(&text, v.text);
	x.regex = buf_slice(&text);
	is = !buf_failed(&text) && text.n > 0 &&
	     filter_expression_parse(&x, f, why);
	buf_fini(&text);
	return is;
}

static bool
read_member(struct filter *f, struct slice name, struct json_value v,
    char why[PATTERN_WHY_SIZE])
{
	if (json_name_is(name, "type"))
		return read_list(&f->types, v);
	if (json_name_is(name, "stream"))
		return read_list(&f->streams, v);
	/* That would replace what there is. */
	if (filter_is_selective(f))
		return false;
	if (json_name_is(name, "typeRegex"))
		return read_regex(f, v, true, why);
	return json_name_is(name, "streamRegex") &&
	       read_regex(f, v, false, why);
}

bool
filter_json_read(
    struct filter *f, struct slice json, char why[PATTERN_WHY_SIZE])
{
	struct json_value document, v;
	struct json_iter it;
	struct slice name;
	bool is = json_parse(&document, json, NULL) &&
		  document.kind == JSON_KIND_OBJECT;

	*f = (struct filter){.since = 0};
	snprintf(why, PATTERN_WHY_SIZE,
	    "A filter must be an object with \"type\" or \"stream\" (names "
	    "such as \"order-*\"), or with only \"typeRegex\" or only "
	    "\"streamRegex\".");
	if (is)
		json_iter_init(&it, document);
	while (is && json_iter_member(&it, &name, &v))
		is = !f->with_system && read_member(f, name, v, why);
	if (is && filter_is_selective(f))
		return true;
	filter_fini(f);
	return false;
}

static void
quote_again(struct buf *b, struct slice string)
{
	struct buf text = {0};

	json_unescape(&text, string);
	json_quote(b, buf_slice(&text));
	buf_fini_part(&text, b);
}

static void
normalize_value(struct buf *b, struct json_value v)
{
	struct json_value each;
	struct json_iter it;
	const char *before = "[";

	if (v.kind == JSON_KIND_STRING) {
		quote_again(b, v.text);
		return;
	}
	for (json_iter_init(&it, v); json_iter_next(&it, &each); before = ",") {
		buf_add_str(b, before);
		quote_again(b, each.text);
	}
	buf_add_char(b, ']');
}

void
filter_json_normalize(struct buf *b, struct slice json)
{
	struct json_value document, v;
	const char *before = "{\"";
	struct json_iter it;
	struct slice name;

	json_parse(&document, json, NULL);
	for (json_iter_init(&it, document); json_iter_member(&it, &name, &v);
	     before = ",\"") {
		buf_add_str(b, before);
		buf_add_slice(b, name);
		buf_add_str(b, "\":");
		normalize_value(b, v);
	}
	buf_add_char(b, '}');
}
