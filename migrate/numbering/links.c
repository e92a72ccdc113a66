#include "config.h"

#include "lib/json/string.h"
#include "migrate/kurrentdb/event_page.h"
#include "migrate/numbering/links.h"
#include "migrate/selection.h"
#include "store/bdb/tables/streams.h"
#include "store/events/link_format.h"
#include "store/index/entry.h"
#include "store/index/merge.h"
#include "store/index/numbering.h"
#include "store/index/settings.h"
#include "store/maintenance/import/batch.h"

struct parsed_link {
	struct index_name index;
	struct index_link link;
	char metastream[STREAM_MAX_META_NAME];
};

enum err
migrate_links_refresh(struct txn *tx, void *links)
{
	struct migrate_links *l = links;
	enum index_kind kind;
	enum err e = tbl_move_get(tx, &l->move);

	if (e == ERR_NO_EVENT)
		e = ERR_OK;
	for (kind = INDEX_CATEGORY; kind <= INDEX_STREAMS && e == ERR_OK;
	     kind++)
		e = index_settings_rule(tx, kind, &l->rules[kind]);
	return e;
}

/*
 * Of the event that the projection was handling, $c is the commit position and
 * $o, in a category, the stream.
 */
static void
read_cause(const struct migrate_event *ev, struct index_link *link)
{
	struct json_value metadata, stream;
	int64_t commit;

	if (!json_parse(&metadata, ev->line.event.metadata, NULL))
		return;
	if (json_int(json_member(metadata, "$c").text, &commit) && commit > 0 &&
	    (uint64_t)commit < ev->at.commit)
		link->position = (uint64_t)commit - 1;
	stream = json_member(metadata, "$o");
	link->is_indirect =
	    stream.kind == JSON_KIND_STRING && link->stream.n > 0 &&
	    !name_is_meta(link->stream) &&
	    !json_says(
		slice(stream.text.p + 1, stream.text.n - 2), link->stream);
}

/* In $et-, a link to metadata names the stream that it describes. */
static bool
means_metastream(const struct parsed_link *p)
{
	return p->index.kind == INDEX_TYPE && !name_is_meta(p->link.stream) &&
	       p->link.event != EVENT_NUMBER_TOMB &&
	       (slice_is(p->index.of, INDEX_TYPE_DELETED) ||
		   slice_is(p->index.of, "$metadata"));
}

static bool
parse_link(const struct migrate_links *l, const struct migrate_event *ev,
    struct parsed_link *p)
{
	const struct event *event = &ev->line.event;
	struct index_link *link = &p->link;
	const char *why;

	if (!index_name_parse(ev->omitted, &p->index) ||
	    p->index.kind == INDEX_TAG ||
	    (uint64_t)event->number >= EVENT_POSITION_END)
		return false;
	*link =
	    (struct index_link){.number = event->number, .stream = event->data};
	if (!slice_is(event->type, "$@") &&
	    !link_parse_leniently(event, &link->event, &link->stream))
		return false;
	if (link->event < 0 || !name_check(link->stream, &why) ||
	    !selection_selects(l->selection, link->stream))
		link->stream = slice("", 0);
	else if (means_metastream(p))
		link->stream = name_meta(p->metastream, link->stream);
	read_cause(ev, link);
	p->index.rule = l->rules[p->index.kind].id;
	index_key_make(&link->key, &p->index);
	return true;
}

enum err
migrate_links_add(const struct migrate_links *l, const struct migrate_event *ev,
    struct import_batch *batch)
{
	struct parsed_link p;

	if (ev->at.commit <= l->move.end || !parse_link(l, ev, &p))
		return ERR_OK;
	return import_batch_add_link(batch, &p.link);
}

/*
 * After a restart KurrentDB may write its last links again.  An event has one
 * entry, under the later number, and the earlier number is left as a gap.
 * ERR_NO_EVENT: that is not what has happened to this link.
 */
static enum err
check_repeated(struct txn *tx, const struct move *move, struct index_link link)
{
	struct index_link gap = link;
	enum err e;

	gap.stream = slice("", 0);
	if (link.position == 0)
		return ERR_NO_EVENT;
	if ((e = index_numbering_check(tx, move, &gap)) != ERR_OK ||
	    (e = index_merge_find(
		 tx, &link.key, link.position, &link.number)) != ERR_OK)
		return e;
	return link.number > gap.number ? index_numbering_check(tx, move, &link)
					: ERR_NO_EVENT;
}

enum err
migrate_links_check(struct txn *tx, const struct migrate_links *l,
    const struct migrate_event *ev)
{
	struct stream_record r;
	struct parsed_link p;
	enum err e;

	if (!parse_link(l, ev, &p))
		return ERR_OK;
	e = index_numbering_check(tx, &l->move, &p.link);
	if (e == ERR_NO_EVENT)
		e = check_repeated(tx, &l->move, p.link);
	if (e == ERR_NO_EVENT && p.index.rule != 0) {
		/* The link may be older than the rule. */
		p.index.rule = 0;
		index_key_make(&p.link.key, &p.index);
		e = index_numbering_check(tx, &l->move, &p.link);
	}
	if (e != ERR_NO_EVENT)
		return e;
	/* A reset hides the earlier links, and their entries have moved on. */
	if ((e = tbl_streams_get(tx, ev->omitted, &r)) != ERR_OK)
		return e == ERR_NO_STREAM ? ERR_NO_EVENT : e;
	return p.link.number < r.settings.truncate_before ? ERR_OK
							  : ERR_NO_EVENT;
}
