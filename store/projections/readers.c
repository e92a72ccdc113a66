#include "config.h"

#include <jansson.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "store/events/link_format.h"
#include "store/events/page.h"
#include "store/index/settings.h"
#include "store/process/transaction.h"
#include "store/projections/projection.h"
#include "store/projections/readers.h"

static enum err
read_rule(struct txn *tx, void *rule)
{
	return index_settings_rule(tx, INDEX_CATEGORY, rule);
}

/* A projection_each_f. */
static void
add_reader(void *arg, struct slice name, const struct projection *p)
{
	struct projection_readers *rs = arg;
	json_t *source = json_object_get(p->definition, "definition");
	const struct slice run = projection_text(p->definition, "run");

	rs->all = xrealloc(rs->all, (rs->n + 1) * sizeof(*rs->all));
	rs->all[rs->n++] =
	    (struct projection_reader){.name = xstrndup(name.p, name.n),
		.state_prefix =
		    xasprintf(PROJECTED_STREAM "%.*s/", (int)run.n, run.p),
		.source = json_incref(source)};
}

enum err
projection_readers_init(struct projection_readers *rs, struct store *st)
{
	enum err e;

	*rs = (struct projection_readers){.n = 0};
	e = transaction_read(st, read_rule, &rs->categories);
	return e == ERR_OK ? projection_list(st, add_reader, rs) : e;
}

void
projection_readers_fini(struct projection_readers *rs)
{
	size_t i;

	for (i = 0; i < rs->n; i++) {
		free(rs->all[i].name);
		free(rs->all[i].state_prefix);
		json_decref(rs->all[i].source);
	}
	free(rs->all);
}

static struct slice
text_of(const json_t *string)
{
	return slice(json_string_value(string), json_string_length(string));
}

static bool
is_listed(const json_t *source, const char *member, struct slice text)
{
	const json_t *list = json_object_get(source, member);
	size_t i;

	for (i = 0; i < json_array_size(list); i++)
		if (slice_eq(text_of(json_array_get(list, i)), text))
			return true;
	return false;
}

/* Which tags and correlation id an erased event had is no longer known. */
static bool
may_show(const struct projection_readers *rs, struct slice feed,
    const struct entry *e)
{
	struct index_name index;

	if (!index_name_parse(feed, &index))
		return slice_eq(feed, e->stream);
	if (index.kind == INDEX_CATEGORY)
		return slice_eq(
		    index.of, index_rule_category(&rs->categories, e->stream));
	if (index.kind == INDEX_TYPE)
		return slice_eq(index.of, e->event.type);
	return !index_lists_streams(index.kind) || e->event.number == 0;
}

/* Through a link, a projection meets the type of another event. */
static bool
may_read(const struct projection_readers *rs, const json_t *source,
    const struct entry *e)
{
	const json_t *feeds = json_object_get(source, "streams");
	const bool is_link = slice_is(e->event.type, LINK_TYPE);
	size_t i;

	if (!json_is_object(source))
		return true;
	if (!is_link && !projection_flag(source, "allEvents") &&
	    !is_listed(source, "events", e->event.type))
		return false;
	if (projection_flag(source, "allStreams"))
		return !is_link;
	for (i = 0; i < json_array_size(feeds); i++)
		if (may_show(rs, text_of(json_array_get(feeds, i)), e))
			return true;
	return is_listed(source, "categories",
	    index_rule_category(&rs->categories, e->stream));
}

void
projection_readers_match(struct projection_readers *rs, const struct entry *e)
{
	struct projection_reader *r;
	size_t i;

	for (i = 0; i < rs->n; i++) {
		r = &rs->all[i];
		r->has_read = r->has_read || may_read(rs, r->source, e);
	}
}
