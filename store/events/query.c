#include "config.h"

#include <stdlib.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/json/string.h"
#include "store/events/event_record.h"
#include "store/events/query.h"
#include "store/events/tag.h"

#define BAD_TAG  "A tag must be a string of 1 to 255 bytes."
#define BAD_TYPE "A type must be a string of 1 to 1000 bytes."
#define FORM                                                                \
	"A query must be JSON of the form {\"items\": [{\"types\": [...], " \
	"\"tags\": [...]}, ...]}, with no other members."

/* The fewest bytes of JSON that an item or a name takes: {}, or "", */
#define MIN_BYTES 3

/* A query while it is read.  All of it lies in one allocation. */
struct parser {
	struct query *query;
	struct slice *names;
	struct buf text; /* large enough for all names */
};

static struct parser
begin_query(struct slice json)
{
	size_t items = MIN(json.n / MIN_BYTES + 1, QUERY_MAX_ITEMS);
	size_t names = MIN(json.n / MIN_BYTES, QUERY_MAX_NAMES);
	struct query *q = xmalloc(sizeof(*q) + items * sizeof(*q->items) +
				  names * sizeof(struct slice) + 2 * json.n);
	struct parser p = {.query = q};

	*q = (struct query){.items = (void *)(q + 1)};
	p.names = (void *)(q->items + items);
	p.text = (struct buf){.p = (void *)(p.names + names), .size = json.n};
	q->json = slice(memcpy(p.text.p + json.n, json.p, json.n), json.n);
	return p;
}

/* Like the functions below, it returns what is wrong, or NULL. */
static const char *
read_names(struct parser *p, struct json_value list, bool are_tags)
{
	const char *invalid = are_tags ? BAD_TAG : BAD_TYPE;
	size_t max_len = are_tags ? TAG_MAX_BYTES : EVENT_MAX_TYPE;
	struct json_iter it;
	struct json_value v;
	struct slice name;

	if (list.kind != JSON_KIND_ARRAY && list.kind != JSON_KIND_NULL)
		return FORM;
	for (json_iter_init(&it, list); json_iter_next(&it, &v);) {
		if (p->query->nnames == QUERY_MAX_NAMES)
			return "A query can list at most 1000 types and tags.";
		if (v.kind != JSON_KIND_STRING)
			return invalid;
		name = json_keep(&p->text, v.text);
		if (name.n == 0 || name.n > max_len)
			return invalid;
		p->names[p->query->nnames++] = name;
	}
	return NULL;
}

static const char *
read_query_item(struct parser *p, struct json_value object)
{
	struct query *q = p->query;
	struct query_item item = {.types = NULL};
	const char *why = object.kind == JSON_KIND_OBJECT ? NULL : FORM;
	struct json_iter it;
	struct json_value v;
	struct slice name;
	size_t first;

	if (q->n == QUERY_MAX_ITEMS)
		return "A query can have at most 200 items.";
	json_iter_init(&it, object);
	while (why == NULL && json_iter_member(&it, &name, &v)) {
		first = q->nnames;
		if (json_name_is(name, "types") && item.types == NULL) {
			why = read_names(p, v, false);
			item.types = p->names + first;
			item.ntypes = q->nnames - first;
		} else if (json_name_is(name, "tags") && item.tags == NULL) {
			why = read_names(p, v, true);
			item.tags = p->names + first;
			item.ntags = q->nnames - first;
		} else {
			why = FORM;
		}
	}
	if (why == NULL)
		q->items[q->n++] = item;
	q->has_tags = q->has_tags || item.ntags > 0;
	return why;
}

static const char *
read_query_items(struct parser *p, struct json_value object)
{
	struct json_value items, v;
	const char *why = NULL;
	struct json_iter it;
	struct slice name;

	json_iter_init(&it, object);
	if (!json_iter_member(&it, &name, &items) ||
	    !json_name_is(name, "items") || items.kind != JSON_KIND_ARRAY ||
	    json_iter_member(&it, &name, &v))
		return FORM;
	json_iter_init(&it, items);
	while (why == NULL && json_iter_next(&it, &v))
		why = read_query_item(p, v);
	if (p->query->n == 0)
		p->query->items[p->query->n++] = (struct query_item){0};
	return why;
}

struct query *
query_read(struct json_value v, const char **why)
{
	struct parser p;

	*why = "A query can be at most 256 KiB of JSON.";
	if (v.text.n > QUERY_MAX_BYTES)
		return NULL;
	p = begin_query(v.text);
	if ((*why = read_query_items(&p, v)) != NULL)
		query_free(&p.query);
	return p.query;
}

struct query *
query_parse(struct slice text, const char **why)
{
	struct json_value v;

	*why = FORM;
	return json_parse(&v, text, NULL) ? query_read(v, why) : NULL;
}

void
query_free(struct query **q)
{
	free(*q);
	*q = NULL;
}

static bool
item_matches(
    const struct query_item *item, struct slice type, struct slice tags)
{
	bool has_type = item->ntypes == 0;
	size_t i;

	for (i = 0; i < item->ntypes && !has_type; i++)
		has_type = slice_eq(item->types[i], type);
	for (i = 0; i < item->ntags && has_type; i++)
		if (!tag_list_has(tags, item->tags[i]))
			return false;
	return has_type;
}

bool
query_matches(const struct query *q, struct slice type, struct slice tags)
{
	size_t i;

	for (i = 0; i < q->n; i++)
		if (item_matches(&q->items[i], type, tags))
			return true;
	return false;
}
