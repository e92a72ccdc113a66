#include "config.h"

#include <stdlib.h>

#include "lib/json/string.h"
#include "store/events/tag.h"

#define MEMBER "$tags"

/* The tags of one event's metadata, while they are read. */
struct explicit_tags {
	struct buf *list; /* NULL: they are only measured */
	bool is_one_string;
	size_t n, max_len;
};

struct slice
tag_key(struct slice tag)
{
	size_t n = slice_find(tag, ':');

	return slice(tag.p, n < tag.n ? n : 0);
}

void
tag_list_add(struct buf *list, struct slice tag)
{
	if (tag.n == 0 || tag.n > TAG_MAX_BYTES)
		return;
	buf_add_char(list, (char)tag.n);
	buf_add_slice(list, tag);
}

bool
tag_list_next(struct slice *rest, struct slice *tag)
{
	if (rest->n == 0)
		return false;
	*tag = slice(rest->p + 1, (unsigned char)rest->p[0]);
	*rest = slice_from(*rest, 1 + tag->n);
	return true;
}

bool
tag_list_has(struct slice list, struct slice tag)
{
	struct slice each;

	while (tag_list_next(&list, &each))
		if (slice_eq(each, tag))
			return true;
	return false;
}

static int
compare_tags(const void *a, const void *b)
{
	return slice_order(*(const struct slice *)a, *(const struct slice *)b);
}

void
tag_list_sort(struct buf *list)
{
	struct buf index = {0}, sorted = {0};
	struct slice rest = buf_slice(list), tag, *tags;
	size_t i, n;

	if (list->n == 0 || buf_failed(list))
		return;
	while (tag_list_next(&rest, &tag))
		buf_add(&index, &tag, sizeof(tag));
	tags = (void *)index.p;
	n = index.n / sizeof(*tags);
	if (n > 1)
		qsort(tags, n, sizeof(*tags), compare_tags);
	for (i = 0; i < n; i++)
		if (i == 0 || !slice_eq(tags[i - 1], tags[i]))
			tag_list_add(&sorted, tags[i]);
	buf_fini_part(&index, &sorted);
	buf_fini(list);
	*list = sorted;
}

static void
add_tag(struct explicit_tags *g, struct slice tag)
{
	g->n += tag.n > 0;
	if (tag.n > g->max_len)
		g->max_len = tag.n;
	if (g->list != NULL)
		tag_list_add(g->list, tag);
}

/* False: memory ran out. */
static bool
add_tag_string(struct explicit_tags *g, struct json_value v)
{
	struct slice text = slice(v.text.p + 1, v.text.n - 2);
	struct buf unescaped = {0};
	bool is_read;

	if (slice_find(text, '\\') < text.n) {
		json_unescape(&unescaped, v.text);
		text = buf_slice(&unescaped);
	}
	is_read = !buf_failed(&unescaped);
	if (is_read && !g->is_one_string)
		add_tag(g, text);
	while (is_read && g->is_one_string && text.n > 0)
		add_tag(g, slice_trim(slice_take(&text, ',')));
	buf_fini(&unescaped);
	return is_read;
}

static bool
mentions(struct slice metadata, const char *text)
{
	return metadata.n > 0 &&
	       memmem(metadata.p, metadata.n, text, strlen(text)) != NULL;
}

/* Most metadata has no tags, and need not be parsed to know that. */
static bool
read_explicit(struct explicit_tags *g, struct slice metadata)
{
	struct json_value all, v, tags = {.kind = JSON_KIND_NULL};
	struct json_iter it;
	struct slice name;

	if (!mentions(metadata, "tags\"") || !json_parse(&all, metadata, NULL))
		return true;
	for (json_iter_init(&it, all); json_iter_member(&it, &name, &v);)
		if (json_says(name, slice_str(MEMBER)))
			tags = v;
	g->is_one_string = tags.kind == JSON_KIND_STRING;
	if (tags.kind != JSON_KIND_ARRAY)
		return !g->is_one_string || add_tag_string(g, tags);
	for (json_iter_init(&it, tags); json_iter_next(&it, &v);)
		if (v.kind == JSON_KIND_STRING && !add_tag_string(g, v))
			return false;
	return true;
}

void
tag_list_add_explicit(struct buf *list, struct slice metadata)
{
	if (!read_explicit(&(struct explicit_tags){.list = list}, metadata))
		buf_fail(list);
}

/* Only a string far beyond the limit can make memory run out. */
const char *
tag_check_explicit(struct slice metadata)
{
	struct explicit_tags g = {.list = NULL};

	if (!read_explicit(&g, metadata) || g.max_len > TAG_MAX_BYTES)
		return "has a tag of more than 255 bytes in \"" MEMBER "\"";
	if (g.n > TAG_MAX_EXPLICIT)
		return "has more than 100 tags in \"" MEMBER "\"";
	return NULL;
}
