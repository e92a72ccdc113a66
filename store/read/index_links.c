#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/identity.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/events/filter.h"
#include "store/events/page.h"
#include "store/index/entry.h"
#include "store/index/merge.h"
#include "store/index/settings.h"
#include "store/read/index_links.h"
#include "store/read/source.h"

struct index_links {
	struct txn *tx;
	const struct source *all;
	struct index_rule rules[INDEX_KINDS]; /* of the kinds that are wanted */
	size_t nrules;
	struct page *scratch; /* for the event in hand */
	struct buf text, name;
};

static bool
wants_kind(const struct filter *filter, enum index_kind wanted)
{
	struct slice rest = filter_list_text(&filter->streams);
	struct filter_name name;

	while (filter->with_system && filter_next(&rest, &name))
		if (slice_starts(name.text, index_name_prefix(wanted)))
			return true;
	return false;
}

bool
index_links_are_wanted(const struct filter *filter)
{
	enum index_kind kind;

	for (kind = INDEX_CATEGORY; kind <= INDEX_STREAMS; kind++)
		if (wants_kind(filter, kind))
			return true;
	return false;
}

enum err
index_links_new(
    struct txn *tx, const struct source *all, struct index_links **links)
{
	struct index_links *l;
	enum index_kind kind;
	enum err e = ERR_OK;

	*links = NULL;
	if (!index_links_are_wanted(all->filter))
		return ERR_OK;
	l = *links = xcalloc(1, sizeof(*l));
	l->tx = tx;
	l->all = all;
	l->scratch = page_new();
	for (kind = INDEX_CATEGORY; kind <= INDEX_STREAMS && e == ERR_OK;
	     kind++)
		if (wants_kind(all->filter, kind))
			e = index_settings_complete(
			    tx, kind, &l->rules[l->nrules++]);
	if (e != ERR_OK)
		index_links_free(links);
	return e;
}

void
index_links_free(struct index_links **links)
{
	struct index_links *l = *links;

	if (l == NULL)
		return;
	page_free(&l->scratch);
	buf_fini(&l->text);
	buf_fini(&l->name);
	free(l);
	*links = NULL;
}

/* Add the link at a position of the index whose name is in hand. */
static enum err
read_link(
    struct index_links *l, const struct index_placing *place, struct page *pg)
{
	static const struct filter everything = {.keeps_links = true};
	struct source index = {
	    .who = l->all->scope == VIEW_ALL ? identity_server() : l->all->who,
	    .filter = &everything};
	int64_t number;
	enum err e = page_copy(pg, buf_slice(&l->name), &index.name);

	if (e == ERR_OK)
		e = source_open(l->tx, &index);
	if (e == ERR_NO_STREAM || e == ERR_DELETED || e == ERR_DENIED ||
	    (e == ERR_OK && index.is_own))
		return ERR_NO_EVENT;
	if (e == ERR_OK)
		e = index_merge_find(
		    l->tx, &place->key, place->entry.position, &number);
	if (e == ERR_OK)
		e = source_event(l->tx, &index, number, pg);
	if (e != ERR_OK || page_entry(pg, page_count(pg) - 1)->event.position ==
			       place->entry.position)
		return e;
	page_drop_last(pg, 1);
	return ERR_NO_EVENT;
}

static enum err
add_by_rule(struct index_links *l, const struct index_rule *rule,
    const struct indexing_event *ie, struct page *pg)
{
	struct index_placing place = {.text = &l->text};
	const char *why;
	enum err e = index_entry_find(l->tx, rule, ie, &place);

	if (e != ERR_OK)
		return e;
	buf_reset(&l->name);
	buf_add_str(&l->name, index_name_prefix(rule->kind));
	buf_add_slice(&l->name, place.of);
	if (buf_failed(&l->name))
		return ERR_NO_MEMORY;
	if (!filter_accepts(&l->all->filter->streams, buf_slice(&l->name)) ||
	    !name_check(buf_slice(&l->name), &why))
		return ERR_NO_EVENT;
	return read_link(l, &place, pg);
}

enum err
index_links_add(
    struct index_links *l, const struct all_row *row, struct page *pg)
{
	char stream[STREAM_MAX_META_NAME];
	struct event ev = {.number = row->number};
	struct indexing_event ie = {.stream_id = row->stream_id, .event = &ev};
	size_t i, n;
	enum err e = tbl_streams_name(l->tx, row->stream_id, stream, &n);

	page_reset(l->scratch);
	if (e != ERR_OK || (e = tbl_events_get(l->tx, l->scratch,
				row->stream_id, &ev)) != ERR_OK)
		return e;
	ie.stream = slice(stream, n);
	for (i = 0, e = ERR_NO_EVENT; i < l->nrules && e == ERR_NO_EVENT; i++)
		e = add_by_rule(l, &l->rules[i], &ie, pg);
	return e;
}
