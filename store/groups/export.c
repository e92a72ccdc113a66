#include "config.h"

#include <inttypes.h>

#include "lib/array_size.h"
#include "lib/buf.h"
#include "lib/clock.h"
#include "lib/identity.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/indexes.h"
#include "store/bdb/tables/streams.h"
#include "store/events/page.h"
#include "store/groups/export.h"
#include "store/groups/group.h"
#include "store/index/merge.h"

#define BEGINNING "{\"group\":"

/* Bytes of a group up to the end of its acl, behind which no line breaks. */
#define MOST_BROKEN 8192

/*
 * Print a prefix and a place of a stream, or else the event at the entry's
 * position, which may be hidden.  ERR_NO_EVENT: that has been scavenged, and
 * nothing is printed.
 */
static enum err
print_place(struct buf *b, const char *prefix, const struct origin *o,
    const struct entry *entry)
{
	char stream[STREAM_MAX_META_NAME];
	struct all_row row;
	size_t n;
	enum err e;

	if (!origin_gives_ids(o)) {
		buf_printf(
		    b, "%s\"%" PRId64 "\"", prefix, origin_place(o, entry));
		return ERR_OK;
	}
	if ((e = tbl_all_get(o->tx, entry->event.position, &row)) != ERR_OK ||
	    (e = tbl_streams_name(o->tx, row.stream_id, stream, &n)) != ERR_OK)
		return e;
	buf_printf(b, "%s\"%" PRId64 "@", prefix, row.number);
	json_escape(b, slice(stream, n));
	buf_add_char(b, '"');
	return ERR_OK;
}

static enum err
print_next(struct handling *h, struct buf *b, struct page *pg)
{
	struct origin_walk w = {.from = h->sub.next, .n = 1};
	enum err e;

	for (; w.from <= h->origin.last; w.from = w.next) {
		page_reset(pg);
		if ((e = origin_read(&h->origin, &w, pg)) != ERR_OK)
			return e;
		if (page_count(pg) == 0)
			continue;
		e = print_place(b, ",\"next\":", &h->origin, page_entry(pg, 0));
		if (e != ERR_NO_EVENT)
			return e;
	}
	if (!origin_gives_ids(&h->origin))
		buf_printf(b, ",\"next\":\"%" PRId64 "\"", h->sub.next);
	return ERR_OK;
}

/* Those whose events have gone are left out. */
static enum err
print_unanswered(struct handling *h, struct buf *b, struct page *pg)
{
	const char *before = ",\"unanswered\":[";
	struct message_block block;
	uint64_t number = 0;
	unsigned int i;
	enum err e;

	while (
	    (e = tbl_messages_next(h->tx, &h->key, number, &block)) == ERR_OK) {
		for (i = 0; i < block.n; i++) {
			page_reset(pg);
			e = origin_read_one(
			    &h->origin, block.messages[i].place, pg);
			if (e == ERR_OK)
				e = print_place(
				    b, before, &h->origin, page_entry(pg, 0));
			if (e == ERR_NO_EVENT)
				continue;
			if (e != ERR_OK)
				return e;
			before = ",";
		}
		number = block.number + 1;
	}
	if (*before == ',' && before[1] == '\0')
		buf_add_char(b, ']');
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
print_group(struct handling *h, struct buf *b)
{
	struct page *pg = page_new();
	enum err e;

	buf_add_str(b, BEGINNING);
	json_quote(b, subscription_key_name(&h->key));
	buf_add_str(b, ",\"stream\":");
	json_quote(b, h->origin.name);
	buf_add_str(b, ",\"settings\":");
	subscription_settings_print(b, &h->sub.settings);
	if (h->sub.is_paused)
		buf_add_str(b, ",\"paused\":true");
	if ((e = print_next(h, b, pg)) == ERR_OK)
		e = print_unanswered(h, b, pg);
	buf_add_str(b, "}\n");
	page_free(&pg);
	return e;
}

enum err
moving_print(struct txn *tx, struct slice stream, struct subscription_key *k,
    struct buf *b)
{
	struct handling h = {.tx = tx, .key = *k, .keeps_links = true};
	enum err e;

	do
		e = tbl_subscriptions_next(tx, slice("", 0), &h.key, &h.sub);
	while (e == ERR_OK && stream.n > 0 &&
	       !slice_eq(subscription_key_stream(&h.key), stream));
	if (e != ERR_OK)
		return e;
	if ((e = handling_open(&h, subscription_key_stream(&h.key),
		 identity_server(), true)) == ERR_OK)
		e = print_group(&h, b);
	handling_close(&h);
	*k = h.key;
	return e;
}

enum err
moving_print_one(
    struct txn *tx, const struct subscription_key *k, struct buf *b)
{
	struct handling h = {.tx = tx, .key = *k, .keeps_links = true};
	enum err e = tbl_subscriptions_get(tx, &h.key, &h.sub);

	if (e == ERR_OK)
		e = handling_open(
		    &h, subscription_key_stream(k), identity_server(), true);
	if (e == ERR_OK)
		e = print_group(&h, b);
	handling_close(&h);
	return e == ERR_TAKEN ? ERR_NO_EVENT : e;
}

bool
moving_is_group(struct slice line)
{
	return slice_starts(slice_trim(line), BEGINNING);
}

bool
moving_add_line(struct buf *group, struct slice line)
{
	struct json_value unused;

	if (group->n > 0)
		buf_add_char(group, ' ');
	buf_add_slice(group, line);
	return buf_failed(group) || group->n > MOST_BROKEN ||
	       json_parse(&unused, buf_slice(group), NULL);
}

/* What a line says, with strings as they stand in it. */
struct line {
	struct json_value group, stream, settings, next, unanswered, paused;
};

static bool
read_line(struct line *l, struct slice text)
{
	struct {
		const char *name;
		struct json_value *value;
	} members[] = {{"group", &l->group}, {"stream", &l->stream},
	    {"settings", &l->settings}, {"next", &l->next},
	    {"unanswered", &l->unanswered}, {"paused", &l->paused}};
	const size_t n = ARRAY_SIZE(members);
	struct json_value document, v;
	struct json_iter it;
	struct slice name;
	size_t i;

	*l = (struct line){.group = {.kind = JSON_KIND_NULL}};
	if (!json_parse(&document, text, NULL))
		return false;
	json_iter_init(&it, document);
	while (json_iter_member(&it, &name, &v)) {
		for (i = 0; i < n && !json_name_is(name, members[i].name); i++)
			continue;
		if (i == n)
			return false;
		*members[i].value = v;
	}
	return l->group.kind == JSON_KIND_STRING &&
	       l->stream.kind == JSON_KIND_STRING &&
	       l->settings.kind == JSON_KIND_OBJECT;
}

/* The place of an event in an index, or in $all. */
static enum err
find_event(
    struct handling *h, int64_t number, struct slice stream, int64_t *place)
{
	struct stream_record r;
	struct index_key key;
	uint64_t position;
	enum err e = tbl_streams_get(h->tx, stream, &r);

	if (e == ERR_OK)
		e = tbl_events_position(h->tx, r.id, number, &position);
	if (e != ERR_OK)
		return e == ERR_NO_STREAM ? ERR_NO_EVENT : e;
	*place = (int64_t)position;
	if (h->origin.source.is_all)
		return ERR_OK;
	index_key_make(&key, &h->origin.source.index);
	return index_merge_find(h->tx, &key, position, place);
}

static enum err
find_place(struct handling *h, struct json_value v, int64_t *place)
{
	struct buf text = {0};
	int64_t number = 0;
	size_t i = 0;
	enum err e = ERR_INVALID;

	if (v.kind != JSON_KIND_STRING)
		return e;
	json_unescape(&text, v.text);
	while (i < text.n && text.p[i] >= '0' && text.p[i] <= '9')
		i++;
	if (i > 0 && !json_int(slice(text.p, i), &number))
		i = 0;
	*place = number;
	if (buf_failed(&text))
		e = ERR_NO_MEMORY;
	else if (i > 0 && i == text.n && number < EVENT_NUMBER_TOMB &&
		 !origin_gives_ids(&h->origin))
		e = ERR_OK;
	else if (i > 0 && i < text.n && text.p[i] == '@' &&
		 origin_gives_ids(&h->origin))
		e = find_event(
		    h, number, slice_from(buf_slice(&text), i + 1), place);
	buf_fini(&text);
	return e;
}

static enum err
restore_group(struct handling *h, const struct line *l)
{
	struct page *pg = page_new();
	struct json_value v;
	struct json_iter it;
	int64_t place;
	enum err e = ERR_OK;

	h->key.is_filtered = h->sub.settings.filter_len > 0;
	h->sub.next = origin_end(&h->origin);
	if (l->next.kind == JSON_KIND_STRING)
		e = find_place(h, l->next, &h->sub.next);
	h->sub.start = h->sub.next;
	h->sub.has_progress =
	    h->sub.next != h->sub.settings.numbers[SUBSCRIPTION_START];
	h->sub.is_paused = slice_is(l->paused.text, "true");
	json_iter_init(&it, l->unanswered);
	while (e == ERR_OK && json_iter_next(&it, &v))
		if ((e = find_place(h, v, &place)) == ERR_OK)
			e = handling_bring_back(h, place, pg);
		else if (e == ERR_NO_EVENT)
			e = ERR_OK;
	if (e == ERR_OK)
		e = tbl_subscriptions_put(h->tx, &h->key, &h->sub);
	page_free(&pg);
	return e;
}

static enum err
make_key(struct subscription_key *k, const struct line *l)
{
	struct buf stream = {0}, name = {0};
	enum err e = ERR_NO_MEMORY;

	json_unescape(&stream, l->stream.text);
	json_unescape(&name, l->group.text);
	if (!buf_failed(&stream) && !buf_failed(&name))
		e = subscription_key_make(
			k, buf_slice(&stream), buf_slice(&name))
			? ERR_OK
			: ERR_INVALID;
	buf_fini(&stream);
	buf_fini(&name);
	return e;
}

/* Begin with an empty group.  Only a migration replaces one. */
static enum err
claim_key(struct handling *h, bool is_migration)
{
	struct task unused = {.kind = TASK_DELETE};
	struct handling old = {.tx = h->tx, .key = h->key, .task = &unused};
	enum err e = tbl_subscriptions_get(h->tx, &old.key, &old.sub);

	h->sub.made = clock_now_ticks() / (CLOCK_TICKS_PER_S / 1000);
	h->sub.is_replaceable = is_migration;
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	if (!is_migration || !old.sub.is_replaceable)
		return ERR_TAKEN;
	e = reposition_at(&old, 0);
	return e == ERR_OK ? tbl_subscriptions_delete(h->tx, &old.key) : e;
}

static enum err
restore_line(struct txn *tx, struct slice text, bool is_migration)
{
	struct handling h = {.tx = tx, .keeps_links = true};
	struct subscription_text settings = {0};
	struct line l;
	enum err e;

	if (!read_line(&l, text))
		return ERR_INVALID;
	if ((e = make_key(&h.key, &l)) != ERR_OK ||
	    (e = claim_key(&h, is_migration)) != ERR_OK)
		return e;
	settings.json = l.settings.text;
	e = subscription_settings_read(&h.sub.settings, &settings);
	if (e == ERR_OK)
		e = handling_open(&h, subscription_key_stream(&h.key),
		    identity_server(), true);
	if (e == ERR_OK)
		e = restore_group(&h, &l);
	handling_close(&h);
	return e;
}

enum err
moving_restore(struct txn *tx, struct slice line)
{
	return restore_line(tx, line, false);
}

enum err
moving_migrate_line(struct txn *tx, struct slice line)
{
	return restore_line(tx, line, true);
}

enum err
moving_migrate(struct txn *tx, const struct moving_group *g)
{
	struct handling h = {.tx = tx, .key = g->key};
	enum err e = claim_key(&h, true);

	h.key.is_filtered = g->settings.filter_len > 0;
	h.sub.settings = g->settings;
	h.sub.next = h.sub.checkpoint = g->next;
	h.sub.start = g->has_progress ? 0 : g->next;
	h.sub.has_progress = g->has_progress;
	return e == ERR_OK ? tbl_subscriptions_put(tx, &h.key, &h.sub) : e;
}
