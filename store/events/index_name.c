#include "config.h"

#include <string.h>

#include "store/base/buf.h"
#include "store/base/json.h"
#include "store/base/json_string.h"
#include "store/events/event.h"
#include "store/events/index_name.h"
#include "store/events/name.h"

#define CORRELATION "$correlationId"
#define LINK_TYPE   "$>"

bool
index_name_parse(struct slice stream, struct index_name *name)
{
	static const struct {
		const char *prefix;
		enum index_kind kind;
	} kinds[] = {
	    {"$ce-", INDEX_CATEGORY},
	    {"$et-", INDEX_TYPE},
	    {"$bc-", INDEX_CORRELATION},
	    {"$category-", INDEX_CATEGORY_STREAMS},
	};
	size_t i;

	if (slice_is(stream, "$streams")) {
		*name = (struct index_name){INDEX_STREAMS, slice("", 0)};
		return true;
	}
	for (i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
		size_t n = strlen(kinds[i].prefix);

		if (stream.n == n || !slice_starts(stream, kinds[i].prefix))
			continue;
		*name =
		    (struct index_name){kinds[i].kind, slice_from(stream, n)};
		return true;
	}
	return false;
}

bool
index_lists_streams(enum index_kind kind)
{
	return kind == INDEX_CATEGORY_STREAMS || kind == INDEX_STREAMS;
}

/* Most metadata has none, and need not be parsed to know that. */
void
index_correlation(struct buf *out, struct slice metadata)
{
	struct json_value object, value;
	struct json_iter it;
	struct slice name;

	if (metadata.n == 0 || memmem(metadata.p, metadata.n, CORRELATION,
				   strlen(CORRELATION)) == NULL)
		return;
	if (!json_parse(&object, metadata, NULL) || object.kind != JSON_OBJECT)
		return;
	for (json_iter_init(&it, object); json_iter_member(&it, &name, &value);)
		if (value.kind == JSON_STRING && slice_is(name, CORRELATION)) {
			json_unescape(out, value.text);
			return;
		}
}

static void
add(struct index_names *names, enum index_kind kind, struct slice of)
{
	if (of.n > 0 || kind == INDEX_STREAMS)
		names->names[names->n++] = (struct index_name){kind, of};
}

void
index_names_of(struct index_names *names, struct slice stream,
    const struct event *ev, struct buf *text)
{
	struct slice category = name_category(stream);
	bool is_link;

	names->n = 0;
	if (name_is_system(stream) || ev->number == EVENT_NUMBER_TOMB)
		return;
	if (ev->number == 0) {
		add(names, INDEX_STREAMS, slice("", 0));
		add(names, INDEX_CATEGORY_STREAMS, category);
	}
	is_link = slice_is(ev->type, LINK_TYPE);
	if (!is_link || (ev->flags & EVENT_LINK_COUNTS) != 0)
		add(names, INDEX_CATEGORY, category);
	if (is_link)
		return;
	add(names, INDEX_TYPE, ev->type);
	buf_reset(text);
	index_correlation(text, ev->metadata);
	add(names, INDEX_CORRELATION, buf_slice(text));
}
