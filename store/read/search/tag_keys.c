#include "config.h"

#include "store/access/defaults.h"
#include "store/bdb/segments/event_log.h"
#include "store/events/tag.h"
#include "store/events/tag_rule.h"
#include "store/index/cursor.h"
#include "store/index/user/record.h"
#include "store/read/search/tag_keys.h"

#define MAX_KEYS   256
#define MAX_EVENTS 2000 /* that are read to learn them */

struct key_search {
	struct txn *tx;
	struct buf *keys;
	size_t events;
};

/* ERR_NO_EVENT: it has none, as after an erasure. */
static enum err
add_keys(struct key_search *s, const struct block_record *r)
{
	const size_t before = s->keys->n;
	struct slice rest, tag;
	struct buf tags = {0};
	struct event ev;
	const enum err e = event_decode(&ev, r->event);

	if (e != ERR_OK)
		return e;
	tag_list_add_explicit(&tags, ev.metadata);
	for (rest = buf_slice(&tags);
	     !buf_failed(&tags) && tag_list_next(&rest, &tag);)
		tag_list_add(s->keys, tag_key(tag));
	buf_fini_part(&tags, s->keys);
	return s->keys->n > before ? ERR_OK : ERR_NO_EVENT;
}

/* From the newest event of its index that is still there. */
static enum err
reveal_key(struct key_search *s, const struct index_key *key, uint64_t end)
{
	struct index_cursor c = {.tx = s->tx, .key = *key, .is_back = true};
	struct block_record r;
	enum err e = index_cursor_open(&c);

	if (e == ERR_OK)
		e = index_cursor_seek(&c, end - 1);
	for (; e == ERR_OK && !c.is_done; e = index_cursor_step(&c)) {
		if ((e = event_log_get(s->tx, index_cursor_entry(&c)->position,
			 &r)) == ERR_OK)
			e = add_keys(s, &r);
		if (e != ERR_NO_EVENT)
			return e;
		if (s->events++ >= MAX_EVENTS)
			return ERR_OK;
	}
	return e;
}

static enum err
add_indexed(struct key_search *s, uint64_t end)
{
	const struct index_rule rule = {
	    .kind = INDEX_TAG, .id = tag_key_index.id};
	struct index_key key = {.n = 0};
	enum err e = ERR_OK;
	size_t n;

	for (n = 0; n < MAX_KEYS && e == ERR_OK; n++)
		if ((e = tbl_indexes_next(s->tx, &rule, &key)) == ERR_OK)
			e = reveal_key(s, &key, end);
	return e;
}

/* The agent takes a second to notice a store's first tag. */
static enum err
add_newest(struct key_search *s, uint64_t first, uint64_t end)
{
	struct index_key any = {.n = 0};
	struct block_record r;
	enum err e = tbl_indexes_next(
	    s->tx, &(struct index_rule){.kind = INDEX_TAG}, &any);

	while (e == ERR_OK && end > first && s->events++ < MAX_EVENTS &&
	       (e = event_log_previous(s->tx, end, &r)) == ERR_OK) {
		end = block_record_position(&r);
		if ((e = add_keys(s, &r)) == ERR_NO_EVENT)
			e = ERR_OK;
	}
	return e;
}

enum err
tag_keys_read(struct txn *tx, struct user_index_state *state, struct buf *list)
{
	const uint64_t filled =
	    index_progress_of(&state->progress, tag_key_index.id);
	struct key_search s = {.tx = tx, .keys = list};
	const struct tag_rules *rules;
	size_t i;
	enum err e = defaults_get_tag_rules(tx, &rules);

	for (i = 0; rules != NULL && i < rules->n; i++)
		tag_list_add(list, tag_rules_field(rules, i, TAG_RULE_KEY));
	if (e == ERR_OK && filled > 0)
		e = add_indexed(&s, filled);
	if (e == ERR_OK || e == ERR_NO_EVENT)
		e = add_newest(&s, filled, state->end);
	tag_list_sort(list);
	return e == ERR_OK || e == ERR_NO_EVENT || e == ERR_UNAVAILABLE
		   ? buf_error(list)
		   : e;
}
