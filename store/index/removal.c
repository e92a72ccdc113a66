#include "config.h"

#include "store/bdb/tables/sweep_queue.h"
#include "store/index/removal.h"

static enum err
queue_by_rule(struct txn *tx, const struct index_rule *rule,
    const struct indexing_event *ie, struct index_placing *p)
{
	enum err e = index_entry_find(tx, rule, ie, p);

	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	do
		e = tbl_sweep_queue_add(tx, &p->key);
	while (e == ERR_OK && index_entry_next(rule, p));
	return e;
}

enum err
index_removal_queue(struct txn *tx, const struct index_rules *all,
    const struct indexing_event *ie)
{
	struct buf text = {0};
	struct index_placing p = {.text = &text, .tag_rules = &all->tag_rules};
	size_t i;
	enum err e = ERR_OK;

	for (i = 0; i < all->n && e == ERR_OK; i++) {
		if (index_is_of_content(all->rules[i].kind))
			e = queue_by_rule(tx, &all->rules[i], ie, &p);
		if (buf_failed(&text))
			e = ERR_NO_MEMORY;
	}
	buf_fini(&text);
	return e;
}

enum err
index_removal_check(struct txn *tx, const struct index_key *key,
    const struct indexing_event *ie)
{
	struct index_rules all;
	size_t i;
	const enum err e = index_settings_read(tx, &all);

	for (i = 0; e == ERR_OK && i < all.n; i++)
		if (tbl_indexes_key_has_rule(key, &all.rules[i]))
			return index_entry_find_key(tx, &all.rules[i], ie,
			    &(struct index_placing){
				.key = *key, .tag_rules = &all.tag_rules});
	return e == ERR_OK ? ERR_NO_EVENT : e;
}
