#include "config.h"

#include "lib/identity.h"
#include "store/access/access.h"
#include "store/bdb/tables/all.h"
#include "store/index/cursor.h"
#include "store/index/entry.h"
#include "store/read/index_visibility.h"
#include "store/read/source.h"
#include "store/read/stream_names.h"

struct visibility_search {
	struct txn *tx;
	const struct source *source;
	uint64_t denied[INDEX_VISIBILITY_MAX_STREAMS]; /* ids of streams */
	size_t ndenied;
};

/* ERR_DENIED: the reader may not read it, and the search continues. */
static enum err
check_stream_id(struct visibility_search *s, uint64_t id)
{
	char raw[STREAM_MAX_META_NAME];
	struct stream stream;
	struct slice name;
	size_t i, n;
	enum err e;

	for (i = s->ndenied; i > 0; i--)
		if (s->denied[i - 1] == id)
			return ERR_DENIED;
	if (s->ndenied == INDEX_VISIBILITY_MAX_STREAMS)
		return ERR_OK;
	if ((e = stream_names_get(s->tx, id, raw, &n)) != ERR_OK)
		return e;
	name = slice(raw, n);
	e = access_lookup(s->tx, s->source->who,
	    name_is_meta(name) ? name_base(name) : name, &stream);
	if (e == ERR_DENIED)
		s->denied[s->ndenied++] = id;
	return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
}

/* The entry of a link in a category names the target, not the link's stream. */
static enum err
check_index_entry(struct visibility_search *s, const struct index_entry *entry)
{
	struct all_row row;
	enum err e;

	if (index_entry_is_notice(entry) && !s->source->keeps_links)
		return ERR_DENIED;
	e = check_stream_id(s, entry->stream_id);
	if (e != ERR_OK || s->source->index.kind != INDEX_CATEGORY)
		return e;
	e = tbl_all_get(s->tx, entry->position, &row);
	if (e == ERR_OK && row.stream_id != entry->stream_id)
		return check_stream_id(s, row.stream_id);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
index_visibility_find(
    struct txn *tx, const struct source *source, bool *is_visible)
{
	struct visibility_search s = {.tx = tx, .source = source};
	struct index_cursor c = {.tx = tx, .is_back = true};
	enum err e;

	assert(source->stream.last >= 0 && source->end > 0);
	*is_visible = true;
	if (identity_is_admin(source->who) || identity_is_server(source->who) ||
	    source->stream.last >= INDEX_VISIBILITY_MAX_ENTRIES)
		return ERR_OK;
	index_key_make(&c.key, &source->index);
	if ((e = index_cursor_open(&c)) == ERR_OK)
		e = index_cursor_seek(&c, source->end - 1);
	for (; e == ERR_OK && !c.is_done; e = index_cursor_step(&c))
		if ((e = check_index_entry(&s, index_cursor_entry(&c))) !=
		    ERR_DENIED)
			return e;
	/* An erased event's gap does not say who could read it. */
	*is_visible =
	    s.ndenied == 0 && !index_is_of_content(source->index.kind);
	return e;
}
