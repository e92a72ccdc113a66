#include "config.h"

#include "lib/buf.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/retired.h"
#include "store/bdb/tables/streams.h"
#include "store/events/page.h"
#include "store/index/entry.h"
#include "store/index/key_name.h"
#include "store/index/settings.h"

struct search {
	struct txn *tx;
	struct index_key *key;
	struct index_rules rules;
	const struct index_rule *rule; /* the key's */
	struct page *page;
	struct buf text;
};

/* ERR_NO_EVENT: the event is gone, or no longer has that name. */
static enum err
search_event(struct search *s, const struct index_entry *entry)
{
	char stream[STREAM_MAX_META_NAME];
	struct event ev = {.number = entry->number};
	struct indexing_event ie = {
	    .stream.p = stream, .stream_id = entry->stream_id, .event = &ev};
	struct index_placing p = {
	    .text = &s->text, .tag_rules = &s->rules.tag_rules};
	enum err e;

	page_reset(s->page);
	e = tbl_events_get(s->tx, s->page, ie.stream_id, &ev);
	if (e == ERR_OK)
		e = tbl_streams_name(s->tx, ie.stream_id, stream, &ie.stream.n);
	if (e == ERR_OK)
		e = index_entry_find(s->tx, s->rule, &ie, &p);
	while (e == ERR_OK && index_key_order(&p.key, s->key) != 0)
		if (!index_entry_next(s->rule, &p))
			e = ERR_NO_EVENT;
	if (e == ERR_OK)
		*s->key = p.key;
	return buf_failed(&s->text) ? ERR_NO_MEMORY : e;
}

static enum err
search_block(struct search *s, const struct index_block *b)
{
	struct index_entry entries[INDEX_BLOCK];
	unsigned int i = b->n;
	enum err e = ERR_NO_EVENT;

	index_block_read(b, entries);
	while (e == ERR_NO_EVENT && i-- > 0)
		if (!index_entry_is_gap(&entries[i]))
			e = search_event(s, &entries[i]);
	return e;
}

static enum err
find_rule(struct search *s)
{
	size_t i;
	enum err e = index_settings_read(s->tx, &s->rules);

	for (i = 0; e == ERR_OK && i < s->rules.n; i++)
		if (tbl_indexes_key_has_rule(s->key, &s->rules.rules[i])) {
			s->rule = &s->rules.rules[i];
			return ERR_OK;
		}
	return e == ERR_OK ? ERR_NO_EVENT : e;
}

enum err
index_key_find_name(
    struct txn *tx, struct index_key *key, const struct index_block *block)
{
	struct search s;
	struct index_block last;
	enum err e;

	if (!tbl_indexes_key_lacks_name(key))
		return ERR_OK;
	s = (struct search){.tx = tx, .key = key};
	if ((e = find_rule(&s)) != ERR_OK)
		return e;
	s.page = page_new();
	if ((e = search_block(&s, block)) == ERR_NO_EVENT &&
	    (e = tbl_indexes_last(tx, key, &last)) == ERR_OK)
		e = last.number == block->number ? ERR_NO_EVENT
						 : search_block(&s, &last);
	page_free(&s.page);
	buf_fini(&s.text);
	return e;
}
