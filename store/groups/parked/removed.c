#include "config.h"

#include <assert.h>
#include <inttypes.h>
#include <sys/param.h>

#include "lib/json/json.h"
#include "lib/json/string.h"
#include "store/groups/parked/removed.h"
#include "store/settings/stream.h"

#define MEMBER "removed"

static bool
parse_range(struct json_value pair, struct stream_range *r)
{
	struct json_value from, to;
	struct json_iter it;

	json_iter_init(&it, pair);
	return pair.kind == JSON_KIND_ARRAY && json_iter_next(&it, &from) &&
	       json_iter_next(&it, &to) && json_int(from.text, &r->from) &&
	       json_int(to.text, &r->to);
}

static void
parse_ranges(struct removed *set, struct json_value list)
{
	int64_t lowest = set->visible.from;
	struct stream_range r;
	struct json_value pair;
	struct json_iter it;

	set->n = 0;
	json_iter_init(&it, list);
	while (set->n < REMOVED_MAX_RANGES && json_iter_next(&it, &pair)) {
		if (!parse_range(pair, &r))
			continue;
		r.from = MAX(r.from, set->visible.from);
		r.to = MIN(r.to, set->visible.to);
		if (r.from < lowest || r.from > r.to)
			continue;
		set->ranges[set->n++] = r;
		lowest = r.to + 2;
	}
}

/* An iterator over the members of metadata, which has none if it is no JSON. */
static struct json_iter
members_of(struct slice metadata)
{
	struct json_value document = {JSON_KIND_NULL, slice_str("null")};
	struct json_iter it;

	json_parse(&document, metadata, NULL);
	json_iter_init(&it, document);
	return it;
}

void
removed_parse(
    struct removed *set, struct slice metadata, struct stream_range visible)
{
	struct json_iter it = members_of(metadata);
	struct json_value v;
	struct slice name;

	set->visible = visible;
	set->n = 0;
	while (json_iter_member(&it, &name, &v))
		if (json_says(name, slice_str(MEMBER)) &&
		    v.kind == JSON_KIND_ARRAY)
			parse_ranges(set, v);
}

/* The index of the first range that does not end below the number. */
static size_t
find_range(const struct removed *set, int64_t number)
{
	size_t i = 0;

	while (i < set->n && set->ranges[i].to < number)
		i++;
	return i;
}

int64_t
removed_skip(const struct removed *set, int64_t number)
{
	size_t i = find_range(set, number);

	return i < set->n && set->ranges[i].from <= number
		   ? set->ranges[i].to + 1
		   : number;
}

uint64_t
removed_remaining(const struct removed *set)
{
	int64_t n = set->visible.to - set->visible.from + 1;
	size_t i;

	for (i = 0; i < set->n; i++)
		n -= set->ranges[i].to - set->ranges[i].from + 1;
	return n > 0 ? (uint64_t)n : 0;
}

static void
drop_range(struct removed *set, size_t i)
{
	set->n--;
	memmove(set->ranges + i, set->ranges + i + 1,
	    (set->n - i) * sizeof(*set->ranges));
}

/* Make one range of this one and the next, if nothing remains between them. */
static void
join_ranges(struct removed *set, size_t i)
{
	if (i + 1 >= set->n || set->ranges[i].to + 1 < set->ranges[i + 1].from)
		return;
	set->ranges[i].to = set->ranges[i + 1].to;
	drop_range(set, i + 1);
}

bool
removed_add(struct removed *set, int64_t number)
{
	size_t i = find_range(set, number);

	assert(number >= set->visible.from && number <= set->visible.to);
	assert(removed_skip(set, number) == number);
	memmove(set->ranges + i + 1, set->ranges + i,
	    (set->n++ - i) * sizeof(*set->ranges));
	set->ranges[i] = (struct stream_range){number, number};
	join_ranges(set, i);
	if (i > 0)
		join_ranges(set, i - 1);
	if (set->ranges[0].from == set->visible.from) {
		set->visible.from = set->ranges[0].to + 1;
		drop_range(set, 0);
	}
	return set->n <= REMOVED_MAX_RANGES;
}

void
removed_print(struct buf *out, const struct removed *set, struct slice metadata)
{
	struct json_iter it = members_of(metadata);
	struct buf document = {0};
	struct json_value v;
	struct slice name;
	size_t i;

	buf_add_str(&document, "{\"" MEMBER "\":[");
	for (i = 0; i < set->n; i++)
		buf_printf(&document, "%s[%" PRId64 ",%" PRId64 "]",
		    i > 0 ? "," : "", set->ranges[i].from, set->ranges[i].to);
	buf_add_char(&document, ']');
	while (json_iter_member(&it, &name, &v)) {
		if (json_says(name, slice_str(MEMBER)))
			continue;
		buf_add_str(&document, ",\"");
		buf_add_slice(&document, name);
		buf_add_str(&document, "\":");
		buf_add_slice(&document, v.text);
	}
	buf_add_char(&document, '}');
	settings_print_truncated(out, buf_slice(&document), set->visible.from);
	buf_fini_part(&document, out);
}
