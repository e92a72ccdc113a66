#include "config.h"

#include "lib/buf.h"
#include "lib/json/json.h"
#include "store/bdb/tables/streams.h"
#include "store/events/event_record.h"
#include "store/events/link_format.h"
#include "store/events/name.h"
#include "store/events/tag.h"
#include "store/events/tag_rule.h"
#include "store/index/entry.h"
#include "store/settings/stream.h"

static struct slice
base_of(struct slice stream)
{
	return name_is_meta(stream) ? name_base(stream) : stream;
}

bool
index_entry_may_be_of(struct slice stream)
{
	return !name_is_system(base_of(stream));
}

static bool
is_notice(struct slice stream, const struct event *ev)
{
	return name_is_meta(stream) || ev->number == EVENT_NUMBER_TOMB;
}

bool
index_entry_needs_flag(struct slice stream, const struct event *ev)
{
	static const struct index_rule rule = {.kind = INDEX_CORRELATION};
	struct buf id = {0};
	bool needs = is_notice(stream, ev) ||
		     (index_rule_may_lack_quotes(ev->metadata) &&
			 index_rule_correlation(&rule, ev->metadata, &id)) ||
		     buf_failed(&id); /* a flag too many does no harm */

	buf_fini(&id);
	return needs;
}

static bool
is_deletion(const struct indexing_event *ie)
{
	struct json_fault error;
	struct settings s;

	if (!name_is_meta(ie->stream))
		return ie->event->number == EVENT_NUMBER_TOMB;
	return settings_read(&s, ie->event, &error) &&
	       settings_soft_deleted(&s);
}

/* What the event's index is of.  False: it stands in none of this kind. */
static bool
find_name(const struct index_rule *rule, const struct indexing_event *ie,
    struct buf *text, struct slice *of)
{
	const struct event *ev = ie->event;
	bool is_link = slice_is(ev->type, LINK_TYPE), is_string;
	bool is_meta = name_is_meta(ie->stream);
	bool counts = (ev->flags & EVENT_LINK_COUNTS) != 0;

	*of = slice("", 0);
	if (!counts && is_notice(ie->stream, ev))
		return false;
	switch (rule->kind) {
	case INDEX_STREAMS:
		return ev->number == 0;
	case INDEX_CATEGORY_STREAMS:
		if (ev->number == 0 && !is_meta)
			*of = index_rule_category(rule, ie->stream);
		break;
	case INDEX_CATEGORY:
		if (is_meta ? is_deletion(ie) : !is_link || counts)
			*of = index_rule_category(rule, base_of(ie->stream));
		break;
	case INDEX_TYPE:
		if (is_deletion(ie))
			*of = slice_str(INDEX_TYPE_DELETED);
		else if (!is_link)
			*of = ev->type;
		break;
	case INDEX_CORRELATION:
		buf_reset(text);
		is_string = !index_rule_correlation(rule, ev->metadata, text);
		if (!is_link && (is_string || counts || rule->id != 0))
			*of = buf_slice(text);
		break;
	case INDEX_TAG:
		break;
	}
	return of->n > 0;
}

/* ERR_NO_EVENT: the stream that a link names was never there. */
static enum err
follow_link(
    struct txn *tx, const struct indexing_event *ie, struct index_entry *entry)
{
	struct stream_record target;
	struct slice name;
	enum err e;

	if (!link_parse(ie->event, &entry->number, &name) ||
	    slice_eq(name, ie->stream))
		return ERR_OK;
	if ((e = tbl_streams_get(tx, name, &target)) == ERR_OK)
		entry->stream_id = target.id;
	return e == ERR_NO_STREAM ? ERR_NO_EVENT : e;
}

void
index_entry_supplement_key(struct index_key *key, struct slice of)
{
	struct index_name name = {.kind = INDEX_SUPPLEMENT_KIND,
	    .rule = INDEX_SUPPLEMENT_ID,
	    .of = of};

	index_key_make(key, &name);
}

/* False: the event has no entry in the supplement. */
static bool
find_supplement_name(const struct indexing_event *ie, struct slice *of)
{
	const struct event *ev = ie->event;
	bool has_system_type = slice_starts(ev->type, "$");

	if (name_is_system(ie->stream)) {
		*of = ev->type;
		return !has_system_type;
	}
	if (ev->number == EVENT_NUMBER_TOMB && !has_system_type) {
		*of = slice("", 0);
		return true;
	}
	*of = name_category(ie->stream);
	return of->n > 0 && (ev->number == EVENT_NUMBER_TOMB ||
				(slice_is(ev->type, LINK_TYPE) &&
				    (ev->flags & EVENT_LINK_COUNTS) == 0));
}

static enum err
find_in_supplement(const struct indexing_event *ie, struct index_placing *out)
{
	if (!find_supplement_name(ie, &out->of))
		return ERR_NO_EVENT;
	index_entry_supplement_key(&out->key, out->of);
	out->entry = (struct index_entry){
	    ie->event->position, ie->stream_id, ie->event->number};
	return ERR_OK;
}

bool
index_entry_next(const struct index_rule *rule, struct index_placing *p)
{
	if (rule->kind != INDEX_TAG || !tag_list_next(&p->more, &p->of))
		return false;
	index_key_make(
	    &p->key, &(struct index_name){INDEX_TAG, p->of, rule->id});
	return true;
}

static enum err
find_first_tag(const struct index_rule *rule, const struct indexing_event *ie,
    struct index_placing *out)
{
	const struct event *ev = ie->event;
	const struct tagged_event te = {
	    ie->stream, ev, slice(rule->text, rule->n)};

	if (is_notice(ie->stream, ev))
		return ERR_NO_EVENT;
	tag_rules_apply(rule->id == 0 ? NULL : out->tag_rules, &te, out->text);
	if (buf_failed(out->text))
		return ERR_NO_MEMORY;
	out->more = buf_slice(out->text);
	out->entry =
	    (struct index_entry){ev->position, ie->stream_id, ev->number};
	return index_entry_next(rule, out) ? ERR_OK : ERR_NO_EVENT;
}

enum err
index_entry_find(struct txn *tx, const struct index_rule *rule,
    const struct indexing_event *ie, struct index_placing *out)
{
	const struct event *ev = ie->event;
	struct index_name name = {.kind = rule->kind, .rule = rule->id};

	if (index_entry_is_supplement(rule))
		return find_in_supplement(ie, out);
	if (index_is_of_content(rule->kind) && (ev->flags & EVENT_ERASED) != 0)
		return ERR_NO_EVENT;
	if (rule->kind == INDEX_TAG)
		return find_first_tag(rule, ie, out);
	if (!index_entry_may_be_of(ie->stream) ||
	    !find_name(rule, ie, out->text, &name.of))
		return ERR_NO_EVENT;
	out->of = name.of;
	index_key_make(&out->key, &name);
	out->entry =
	    (struct index_entry){ev->position, ie->stream_id, ev->number};
	if (is_notice(ie->stream, ev))
		out->entry.number |= INDEX_ENTRY_NOTICE;
	else if (rule->kind == INDEX_CATEGORY)
		return follow_link(tx, ie, &out->entry);
	return ERR_OK;
}

enum err
index_entry_find_key(struct txn *tx, const struct index_rule *rule,
    const struct indexing_event *ie, const struct index_placing *wanted)
{
	struct buf text = {0};
	struct index_placing p = {
	    .text = &text, .tag_rules = wanted->tag_rules};
	enum err e = index_entry_find(tx, rule, ie, &p);

	while (e == ERR_OK && index_key_order(&p.key, &wanted->key) != 0)
		if (!index_entry_next(rule, &p))
			e = ERR_NO_EVENT;
	if (buf_failed(&text))
		e = ERR_NO_MEMORY;
	buf_fini(&text);
	return e;
}
