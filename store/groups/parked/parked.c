#include "config.h"

#include <assert.h>
#include <inttypes.h>

#include "lib/buf.h"
#include "lib/clock.h"
#include "lib/json/string.h"
#include "lib/logging/log.h"
#include "store/events/field_erasure.h"
#include "store/events/link_format.h"
#include "store/events/page.h"
#include "store/groups/group.h"
#include "store/groups/parked/link.h"
#include "store/groups/parked/parked.h"
#include "store/groups/parked/removed.h"
#include "store/write/append.h"
#include "store/write/erasure.h"
#include "store/write/target.h"

#define BEFORE "$persistentsubscription-"
#define AFTER  "-parked"

static_assert(GROUP_KEY_MAX + sizeof(BEFORE AFTER) <= STREAM_MAX_NAME,
    "the stream's name is too long");

/* Parked messages that one transaction scans. */
#define BATCH 200

struct slice
parked_stream(char out[STREAM_MAX_NAME], const struct group_key *k)
{
	size_t n = sizeof(BEFORE) - 1;

	memcpy(out, BEFORE, n);
	memcpy(out + n, k->raw, k->n);
	n += k->n;
	memcpy(out + n, AFTER, sizeof(AFTER) - 1);
	return slice(out, n + sizeof(AFTER) - 1);
}

bool
parked_parse_sibling(
    struct slice stream, const char *suffix, struct group_key *k)
{
	const size_t before = sizeof(BEFORE) - 1, after = strlen(suffix);

	k->stream_len = 0;
	if (stream.n <= before + after || !slice_starts(stream, BEFORE) ||
	    !slice_is(slice_from(stream, stream.n - after), suffix))
		return false;
	k->n = stream.n - before - after;
	if (k->n > sizeof(k->raw))
		return false;
	memcpy(k->raw, stream.p + before, k->n);
	return true;
}

bool
parked_parse(struct slice stream, struct group_key *k)
{
	return parked_parse_sibling(stream, AFTER, k);
}

/* A link to the event, as the message has it. */
static void
print_link(struct buf *b, const struct entry *e)
{
	if (e->link == LINK_BROKEN) {
		buf_add_slice(b, e->event.data);
		return;
	}
	buf_add_int(
	    b, e->link == LINK_NONE ? e->event.number : e->target_number);
	buf_add_char(b, '@');
	buf_add_slice(b, e->link == LINK_NONE ? e->stream : e->target_stream);
}

/* The reference leaves out the number if it is 0. */
static void
print_reason(struct buf *b, const struct message *m, struct slice reason)
{
	char added[CLOCK_TEXT_SIZE];

	clock_print(added, clock_now_ticks());
	buf_printf(b, "{\"added\":\"%s\",\"reason\":", added);
	json_quote(b, reason);
	if (m->place > 0)
		buf_printf(
		    b, ",\"subscriptionEventNumber\":%" PRId64, m->place);
	buf_add_char(b, '}');
}

/* Hide the parked events below this number. */
static enum err
hide_parked(struct open_group *g, struct slice name, int64_t from)
{
	struct target stream;
	struct guid id;
	enum err e = target_load(g->tx, &stream, name);

	guid_random(&id);
	g->task->wakes = true;
	return e == ERR_OK ? append_hide(g->batch, &stream, from, id) : e;
}

/*
 * A migration may bring a parked stream's $tb without the events below it.
 * That would hide the next ones.
 */
static enum err
limit_truncation(struct open_group *g, struct slice name)
{
	struct stream s;
	enum err e = stream_lookup(g->tx, name, &s);

	if (e != ERR_OK && e != ERR_NO_STREAM)
		return e == ERR_DELETED ? ERR_OK : e;
	if (settings_soft_deleted(&s.settings) ||
	    s.settings.truncate_before <= s.last + 1)
		return ERR_OK;
	return hide_parked(g, name, s.last + 1);
}

/* Somebody may have deleted the stream for good: then it is not kept. */
static enum err
write_link(struct open_group *g, const struct event *ev)
{
	char raw[STREAM_MAX_NAME], quoted[LOG_QUOTE_SIZE];
	struct slice name = parked_stream(raw, &g->key);
	enum err outcome = ERR_OK, e = limit_truncation(g, name);

	if (e == ERR_OK)
		e = append_as_server(g->batch, name, ev, &outcome);
	g->task->wakes = true;
	if (e == ERR_OK && outcome != ERR_OK)
		log_warn("subscription", "%s: cannot park a message: %s",
		    log_quote_data(quoted, name), err_text(outcome));
	return e;
}

static bool
has_lost_data(const struct entry *e)
{
	return (entry_subject(e)->flags & EVENT_ERASED) != 0 ||
	       event_has_erased_fields(
		   entry_subject_stream(e), entry_subject(e));
}

enum err
parked_add(struct open_group *g, const struct message *m, struct slice reason)
{
	struct page *pg = page_new();
	struct buf link = {0}, why = {0};
	struct event ev = {.type = slice_str(LINK_TYPE)};
	enum err e = group_feed_read_one(&g->feed, m->place, pg);

	if (e == ERR_OK) {
		guid_random(&ev.id);
		print_link(&link, page_entry(pg, 0));
		/* It may have been erased since the consumer got it. */
		if (has_lost_data(page_entry(pg, 0)))
			reason = slice_str(ERASURE_REASON);
		print_reason(&why, m, reason);
		ev.data = buf_slice(&link);
		ev.metadata = buf_slice(&why);
		e = buf_failed(&link) || buf_failed(&why) ? ERR_NO_MEMORY
							  : write_link(g, &ev);
	}
	buf_fini(&link);
	buf_fini(&why);
	page_free(&pg);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* *metadata is in the page's memory, or empty. */
static enum err
read_metadata(struct txn *tx, const struct stream *s, struct page *pg,
    struct slice *metadata)
{
	char raw[STREAM_MAX_META_NAME];
	struct stream meta;
	enum err e = stream_lookup(tx, name_meta(raw, s->name), &meta);

	*metadata = slice("", 0);
	if (e == ERR_OK &&
	    (e = stream_event(tx, &meta, meta.last, pg)) == ERR_OK)
		*metadata = page_entry(pg, page_count(pg) - 1)->event.data;
	return e == ERR_NO_STREAM || e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
parked_load_removed(
    struct txn *tx, const struct stream *s, struct removed *removed)
{
	struct page *pg = page_new();
	struct slice metadata;
	enum err e = read_metadata(tx, s, pg, &metadata);

	removed_parse(
	    removed, metadata, (struct stream_range){s->first, s->last});
	page_free(&pg);
	return e;
}

static enum err
park_again(struct open_group *g, const struct stream *s, struct event link)
{
	char quoted[2][LOG_QUOTE_SIZE];

	log_warn("subscription",
	    "%s: %s stays parked, because it was not found among the group's "
	    "messages",
	    log_quote_data(quoted[0], s->name),
	    log_quote_data(quoted[1], link.data));
	guid_random(&link.id);
	return write_link(g, &link);
}

/* Have the message that a parked event stands for redelivered. */
static enum err
replay_one(
    struct open_group *g, const struct stream *s, const struct event *link)
{
	struct page *pg;
	int64_t place;
	enum err e;

	g->rec.scan_at = 0;
	g->rec.pin_epoch++;
	g->is_changed = true;
	g->task->wakes = true;
	if ((e = parked_link_place(&g->feed, s, link, &place)) != ERR_OK)
		return e;
	if (place == PARKED_PLACE_UNKNOWN)
		return park_again(g, s, *link);
	if (place == PARKED_PLACE_GONE || place >= g->rec.next)
		return ERR_OK;
	pg = page_new();
	e = group_requeue(g, place, pg);
	page_free(&pg);
	return e == ERR_TAKEN ? ERR_OK : e;
}

static enum err
replay_all(struct open_group *g, const struct stream *s, struct page *parked)
{
	const struct event *link;
	struct removed removed;
	enum err e = parked_load_removed(g->tx, s, &removed);
	size_t i;

	for (i = 0; i < page_count(parked) && e == ERR_OK; i++) {
		link = &page_entry(parked, i)->event;
		if (removed_skip(&removed, link->number) == link->number)
			e = replay_one(g, s, link);
	}
	return e;
}

enum err
parked_replay(struct open_group *g)
{
	struct task *t = g->task;
	char raw[STREAM_MAX_NAME];
	struct slice name = parked_stream(raw, &g->key);
	struct stream_range r;
	struct stream s;
	struct page *pg;
	enum err e;

	e = stream_lookup(g->tx, name, &s);
	if (e != ERR_OK)
		return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
	if (t->parked == 0)
		t->parked = s.last + 1;
	if (t->stay > 0 && t->parked >= t->stay)
		t->parked = t->stay - 1;
	r = (struct stream_range){s.first, s.first + BATCH - 1};
	if (r.to >= t->parked)
		r.to = t->parked - 1;
	if (r.from > r.to)
		return ERR_OK;
	pg = page_new();
	e = stream_page(g->tx, &s, &r, pg);
	if (e == ERR_OK)
		e = replay_all(g, &s, pg);
	if (e == ERR_OK)
		e = hide_parked(g, name, r.to + 1);
	page_free(&pg);
	t->has_more = r.to + 1 < t->parked;
	return e;
}

enum err
parked_discard(struct open_group *g)
{
	char raw[STREAM_MAX_NAME];
	struct slice name = parked_stream(raw, &g->key);
	int64_t end, stay = g->task->stay;
	struct stream s;
	enum err e = stream_lookup(g->tx, name, &s);

	if (e != ERR_OK)
		return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
	end = stay > 0 && stay <= s.last + 1 ? stay - 1 : s.last + 1;
	return end > s.first ? hide_parked(g, name, end) : ERR_OK;
}

/* ERR_INVALID: see removed_add(). */
static enum err
record_removed(struct open_group *g, const struct stream *s,
    struct removed *removed, struct page *pg)
{
	struct event ev = {
	    .type = slice_str("$metadata"), .flags = EVENT_DATA_IS_JSON};
	char raw[STREAM_MAX_META_NAME];
	struct buf document = {0};
	struct slice before;
	enum err e, outcome = ERR_OK;

	if (!removed_add(removed, g->task->parked))
		return ERR_INVALID;
	if ((e = read_metadata(g->tx, s, pg, &before)) != ERR_OK)
		return e;
	guid_random(&ev.id);
	removed_print(&document, removed, before);
	ev.data = buf_slice(&document);
	e = buf_failed(&document) ? ERR_NO_MEMORY
				  : append_as_server(g->batch,
					name_meta(raw, s->name), &ev, &outcome);
	g->task->wakes = true;
	buf_fini(&document);
	return e == ERR_OK ? outcome : e;
}

/* What can be refused comes first: then nothing may have been written. */
static enum err
remove_from(struct open_group *g, const struct stream *s, struct page *pg)
{
	int64_t number = g->task->parked;
	struct removed removed;
	enum err e = parked_load_removed(g->tx, s, &removed);

	if (e == ERR_OK)
		e = stream_event(g->tx, s, number, pg);
	if (e == ERR_NO_EVENT ||
	    (e == ERR_OK && removed_skip(&removed, number) != number))
		return ERR_TAKEN;
	if (e == ERR_OK)
		e = record_removed(g, s, &removed, pg);
	if (e != ERR_OK || g->task->kind == TASK_DISCARD_ONE)
		return e;
	return replay_one(g, s, &page_entry(pg, 0)->event);
}

enum err
parked_remove(struct open_group *g)
{
	char name[STREAM_MAX_NAME];
	struct stream s;
	struct page *pg;
	enum err e = stream_lookup(g->tx, parked_stream(name, &g->key), &s);

	if (e != ERR_OK)
		return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_TAKEN : e;
	pg = page_new();
	e = remove_from(g, &s, pg);
	page_free(&pg);
	return e;
}
