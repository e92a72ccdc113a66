#include "config.h"

#include <stdio.h>

#include "lib/buf.h"
#include "lib/json/string.h"
#include "store/access/defaults.h"
#include "store/access/system_damage.h"
#include "store/bdb/tables/indexes.h"
#include "store/bdb/tables/move.h"
#include "store/events/page.h"
#include "store/events/tag.h"
#include "store/index/entry.h"
#include "store/index/settings.h"
#include "store/read/stream.h"

static const struct index_rule supplement = {
    .kind = INDEX_SUPPLEMENT_KIND, .id = INDEX_SUPPLEMENT_ID};

struct slice
index_settings_stream(char out[INDEX_SETTINGS_NAME_SIZE], enum index_kind kind)
{
	snprintf(out, INDEX_SETTINGS_NAME_SIZE, INDEX_SETTINGS_STREAM "%s",
	    index_rule_projection(kind));
	return slice_str(out);
}

bool
index_settings_are_in(struct slice stream)
{
	return slice_starts(name_is_meta(stream) ? name_base(stream) : stream,
	    INDEX_SETTINGS_STREAM "$");
}

/* ERR_NO_EVENT: no event sets one. */
static enum err
read_query(struct txn *tx, enum index_kind kind, struct buf *query)
{
	char name[INDEX_SETTINGS_NAME_SIZE];
	struct json_value all, text = {.kind = JSON_KIND_NULL};
	struct stream s;
	struct page *pg;
	enum err e;

	if (kind == INDEX_TYPE || kind == INDEX_STREAMS)
		return ERR_NO_EVENT;
	e = stream_lookup(tx, index_settings_stream(name, kind), &s);
	if (e != ERR_OK)
		return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_NO_EVENT
							      : e;
	pg = page_new();
	e = system_damage_check(s.name, stream_event(tx, &s, s.last, pg));
	if (e == ERR_OK &&
	    json_parse(&all, page_entry(pg, 0)->event.data, NULL))
		text = json_member(all, "query");
	if (text.kind == JSON_KIND_STRING)
		json_unescape(query, text.text);
	else if (e == ERR_OK)
		e = ERR_NO_EVENT;
	page_free(&pg);
	return buf_failed(query) ? ERR_NO_MEMORY : e;
}

enum err
index_settings_query(struct txn *tx, enum index_kind kind, struct buf *query)
{
	struct index_rule rule = {.kind = kind};
	const char *why;
	enum err e;

	buf_reset(query);
	if ((e = read_query(tx, kind, query)) != ERR_OK && e != ERR_NO_EVENT)
		return e;
	if (e == ERR_OK && index_rule_parse(&rule, buf_slice(query), &why))
		return ERR_OK;
	buf_reset(query);
	buf_add_str(query, index_rule_default_query(kind));
	return buf_failed(query) ? ERR_NO_MEMORY : ERR_OK;
}

enum err
index_settings_rule(
    struct txn *tx, enum index_kind kind, struct index_rule *rule)
{
	struct buf query = {0};
	const char *why;
	enum err e = read_query(tx, kind, &query);

	*rule = (struct index_rule){.kind = kind};
	if (e == ERR_OK && !buf_failed(&query))
		index_rule_parse(rule, buf_slice(&query), &why);
	buf_fini(&query);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* Lower the default rules' backfill position to this rule's own, if any. */
static enum err
heed_deferral(struct txn *tx, const struct index_rule *rule, uint64_t *filled)
{
	const enum err e = index_settings_is_deferrable(rule)
			       ? tbl_move_get_correlated(tx, filled)
			       : ERR_OK;

	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* The end is read first, so what is written meanwhile is complete. */
static enum err
check_complete(struct txn *tx, const struct index_rule *rule)
{
	uint64_t end, filled = 0;
	enum err e;

	if ((e = stream_end(tx, &end)) != ERR_OK)
		return e;
	if ((e = tbl_indexes_get_backfill(tx, rule, &filled)) == ERR_OK)
		e = heed_deferral(tx, rule, &filled);
	if (e != ERR_OK && e != ERR_UNAVAILABLE)
		return e;
	return filled < end ? ERR_BEHIND : ERR_OK;
}

enum err
index_settings_complete(
    struct txn *tx, enum index_kind kind, struct index_rule *rule)
{
	enum err e = index_settings_rule(tx, kind, rule);

	return e == ERR_OK ? check_complete(tx, rule) : e;
}

enum err
index_settings_resolve(struct txn *tx, struct index_name *name)
{
	const struct tag_rules *tag_rules;
	struct index_rule rule;
	enum err e;

	if (name->kind == INDEX_TAG) {
		e = defaults_get_tag_rules(tx, &tag_rules);
		name->rule = tag_rules_id(tag_rules, tag_key(name->of));
	} else {
		e = index_settings_rule(tx, name->kind, &rule);
		name->rule = rule.id;
	}
	return e;
}

enum err
index_settings_require(struct txn *tx, struct index_name *name)
{
	enum err e = index_settings_resolve(tx, name);

	if (e != ERR_OK)
		return e;
	return check_complete(
	    tx, &(struct index_rule){.kind = name->kind, .id = name->rule});
}

enum err
index_settings_supplement_end(struct txn *tx, uint64_t *position)
{
	return tbl_indexes_get_backfill(tx, &supplement, position);
}

void
index_settings_default(struct index_rules *all)
{
	enum index_kind kind;

	all->n = all->tag_rules.n = 0;
	for (kind = INDEX_CATEGORY; kind <= INDEX_STREAMS; kind++) {
		all->filled[all->n] = 0;
		all->rules[all->n++] = (struct index_rule){.kind = kind};
	}
}

static bool
is_first_of_key(const struct tag_rules *rules, size_t i)
{
	struct slice key = tag_rules_field(rules, i, TAG_RULE_KEY);

	while (i-- > 0)
		if (slice_eq(tag_rules_field(rules, i, TAG_RULE_KEY), key))
			return false;
	return true;
}

/* Add a rule for each key of the tag rules. */
static enum err
read_tag_keys(struct txn *tx, struct index_rules *all)
{
	const struct tag_rules *rules;
	struct index_rule *rule;
	struct slice key;
	size_t i;
	enum err e = defaults_get_tag_rules(tx, &rules);

	if (e != ERR_OK || rules == NULL)
		return e;
	all->tag_rules = *rules;
	for (i = 0; i < rules->n && e == ERR_OK; i++) {
		if (!is_first_of_key(rules, i))
			continue;
		key = tag_rules_field(rules, i, TAG_RULE_KEY);
		rule = &all->rules[all->n];
		*rule = (struct index_rule){.kind = INDEX_TAG,
		    .id = tag_rules_id(rules, key),
		    .n = key.n};
		memcpy(rule->text, key.p, key.n);
		e = tbl_indexes_get_backfill(tx, rule, &all->filled[all->n++]);
	}
	return e;
}

enum err
index_settings_read(struct txn *tx, struct index_rules *all)
{
	struct index_rule *rule;
	size_t i;
	enum err e;

	index_settings_default(all);
	e = tbl_indexes_get_backfill(tx, &all->rules[0], &all->filled[0]);
	for (i = 0; i < INDEX_DEFAULT_RULES && e == ERR_OK; i++) {
		all->filled[i] = all->filled[0];
		rule = &all->rules[all->n];
		e = heed_deferral(tx, &all->rules[i], &all->filled[i]);
		if (e == ERR_OK)
			e = index_settings_rule(tx, all->rules[i].kind, rule);
		if (e == ERR_OK && rule->id != 0)
			e = tbl_indexes_get_backfill(
			    tx, rule, &all->filled[all->n++]);
	}
	if (e != ERR_OK)
		return e;
	all->rules[all->n] = supplement;
	e = index_settings_supplement_end(tx, &all->filled[all->n++]);
	all->rules[all->n] = (struct index_rule){.kind = INDEX_TAG};
	all->filled[all->n] = all->filled[all->n - 1];
	all->n++;
	return e == ERR_OK ? read_tag_keys(tx, all) : e;
}
