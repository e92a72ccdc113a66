#include "config.h"

#include "lib/encoding.h"
#include "lib/json/string.h"
#include "store/access/defaults.h"
#include "store/events/comparison.h"
#include "store/events/field_erasure.h"
#include "store/events/filter.h"
#include "store/events/link_format.h"
#include "store/events/name.h"
#include "store/events/page.h"
#include "store/events/query.h"
#include "store/events/secondary_index.h"
#include "store/events/tag.h"
#include "store/events/tag_rule.h"
#include "store/index/user/lookup.h"
#include "store/read/content_filter.h"

static bool
has_text(struct slice all, struct slice text)
{
	return all.n >= text.n && memmem(all.p, all.n, text.p, text.n) != NULL;
}

/* Where the JSON string ends that starts at the first byte. */
static size_t
string_length(struct slice json)
{
	size_t i = 1;

	while (json.p[i] != '"')
		i += json.p[i] == '\\' ? 2 : 1;
	return i + 1;
}

/* Many serializers escape all but ASCII, so strings are also read unescaped. */
static enum err
match_contains(struct slice data, struct slice text)
{
	struct json_value unused;
	struct buf decoded = {0};
	struct slice string;
	enum err e = ERR_NO_EVENT;

	if (has_text(data, text))
		return ERR_OK;
	if (slice_find(data, '\\') == data.n ||
	    !json_parse(&unused, data, NULL))
		return ERR_NO_EVENT;
	while (e == ERR_NO_EVENT &&
	       (data = slice_from(data, slice_find(data, '"'))).n > 0) {
		string = slice(data.p, string_length(data));
		data = slice_from(data, string.n);
		buf_reset(&decoded);
		json_unescape(&decoded, string);
		if (buf_failed(&decoded))
			e = ERR_NO_MEMORY;
		else if (has_text(buf_slice(&decoded), text))
			e = ERR_OK;
	}
	buf_fini(&decoded);
	return e;
}

static enum err
match_where(struct slice data, const struct filter_conditions *where)
{
	struct json_value document;
	enum err e = json_parse(&document, encoding_skip_bom(data), NULL)
			 ? ERR_OK
			 : ERR_NO_EVENT;
	size_t i;

	for (i = 0; i < where->n && e == ERR_OK; i++)
		e = comparison_test(where->texts[i], document);
	return e;
}

static enum err
find_tags(struct txn *tx, struct slice stream, const struct event *ev,
    struct buf *list)
{
	const struct tagged_event te = {.stream = stream, .event = ev};
	const struct tag_rules *rules;
	enum err e = defaults_get_tag_rules(tx, &rules);

	if (e == ERR_OK)
		tag_rules_apply(rules, &te, list);
	return e == ERR_OK ? buf_error(list) : e;
}

static enum err
match_tags(struct txn *tx, const struct filter *f, struct slice stream,
    const struct event *ev)
{
	struct slice tag = secondary_index_tag(filter_secondary_index(f));
	struct buf list = {0};
	enum err e = ERR_OK;

	if (f->query == NULL && tag.n == 0)
		return ERR_OK;
	if (name_is_system(stream) || slice_is(ev->type, LINK_TYPE))
		return ERR_NO_EVENT;
	if (f->query == NULL || f->query->has_tags)
		e = find_tags(tx, stream, ev, &list);
	if (e == ERR_OK &&
	    !(f->query != NULL
		    ? query_matches(f->query, ev->type, buf_slice(&list))
		    : tag_list_has(buf_slice(&list), tag)))
		e = ERR_NO_EVENT;
	buf_fini(&list);
	return e;
}

enum err
content_filter_matches(struct txn *tx, const struct filter *f,
    struct slice stream, const struct event *ev)
{
	enum err e = ERR_OK;
	size_t i;

	if ((ev->flags & EVENT_ERASED) != 0 && filter_user_index(f).n > 0)
		return ERR_NO_EVENT;
	if (f->until != 0 && ev->created >= f->until)
		return ERR_NO_EVENT;
	if (event_has_erased_fields(stream, ev) && filter_user_index(f).n > 0)
		e = index_lookup_confirm(tx, filter_user_index(f),
		    &(struct indexing_event){.stream = stream, .event = ev});
	for (i = 0; i < f->contains.n && e == ERR_OK; i++)
		e = match_contains(ev->data, f->contains.texts[i]);
	if (e == ERR_OK && f->where.n > 0)
		e = match_where(ev->data, &f->where);
	return e == ERR_OK ? match_tags(tx, f, stream, ev) : e;
}

enum err
content_filter_add_tags(struct txn *tx, struct page *pg, size_t first)
{
	struct buf list = {0};
	struct entry *entry;
	enum err e = ERR_OK;

	for (; first < page_count(pg) && e == ERR_OK; first++) {
		entry = page_entry(pg, first);
		entry->tags = slice("", 0);
		e = find_tags(tx, entry_subject_stream(entry),
		    entry_subject(entry), &list);
		if (e == ERR_OK && list.n > 0)
			e = page_copy(pg, buf_slice(&list), &entry->tags);
	}
	buf_fini(&list);
	return e;
}
