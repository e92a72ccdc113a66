#include "config.h"

#include <inttypes.h>
#include <sys/param.h>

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

#define BEGINNING  "{\"group\":"
#define FROM_START "start" /* as "next" */

/* Bytes of a group up to the end of its acl, behind which no line breaks. */
#define MAX_BROKEN 8192

/*
 * Print a prefix and a place of a stream, or else the event at the entry's
 * position, which may be hidden.  ERR_NO_EVENT: that has been scavenged, and
 * nothing is printed.
 */
static enum err
print_place(struct buf *b, const char *prefix, const struct group_feed *f,
    const struct entry *entry)
{
	char stream[STREAM_MAX_META_NAME];
	struct all_row row;
	size_t n;
	enum err e;

	if (f->source.is_own) {
		buf_printf(
		    b, "%s\"%" PRId64 "\"", prefix, group_feed_place(f, entry));
		return ERR_OK;
	}
	if ((e = tbl_all_get(f->tx, entry->event.position, &row)) != ERR_OK ||
	    (e = tbl_streams_name(f->tx, row.stream_id, stream, &n)) != ERR_OK)
		return e;
	buf_printf(b, "%s\"%" PRId64 "@", prefix, row.number);
	json_escape(b, slice(stream, n));
	buf_add_char(b, '"');
	return ERR_OK;
}

static bool
is_damage(enum err e)
{
	return e == ERR_CORRUPT || e == ERR_IO;
}

/* ERR_NO_EVENT: there is none from there on, and nothing is printed. */
static enum err
print_first_from(
    struct open_group *g, struct buf *b, struct page *pg, int64_t from)
{
	struct group_feed_walk w = {.from = from, .n = 1};
	enum err e;

	for (; w.from <= g->feed.last; w.from = w.next) {
		page_reset(pg);
		if ((e = group_feed_read(&g->feed, &w, pg)) != ERR_OK)
			return e;
		if (page_count(pg) == 0)
			continue;
		e = print_place(b, ",\"next\":", &g->feed, page_entry(pg, 0));
		if (e != ERR_NO_EVENT)
			return e;
	}
	return ERR_NO_EVENT;
}

/* A damaged event cannot be named.  To go back repeats some, and skips none. */
static enum err
print_next(struct open_group *g, struct buf *b, struct page *pg)
{
	int64_t from = g->rec.next;
	enum err e = print_first_from(g, b, pg, from);

	if (g->feed.source.is_own && (e == ERR_NO_EVENT || is_damage(e))) {
		buf_printf(b, ",\"next\":\"%" PRId64 "\"", from);
		return ERR_OK;
	}
	while (is_damage(e) && from > 0) {
		from -= MIN(from, g->rec.next - from + 1);
		e = print_first_from(g, b, pg, from);
	}
	if (is_damage(e))
		buf_add_str(b, ",\"next\":\"" FROM_START "\"");
	return e == ERR_NO_EVENT || is_damage(e) ? ERR_OK : e;
}

/* Those whose events have gone, or cannot be read, are left out. */
static enum err
print_unacked(struct open_group *g, struct buf *b, struct page *pg)
{
	const char *before = ",\"unanswered\":[";
	struct message_block block;
	uint64_t number = 0;
	unsigned int i;
	enum err e;

	while (
	    (e = tbl_messages_next(g->tx, &g->key, number, &block)) == ERR_OK) {
		for (i = 0; i < block.n; i++) {
			page_reset(pg);
			e = group_feed_read_one(
			    &g->feed, block.messages[i].place, pg);
			if (e == ERR_OK)
				e = print_place(
				    b, before, &g->feed, page_entry(pg, 0));
			if (e == ERR_NO_EVENT || is_damage(e))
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
print_group(struct open_group *g, struct buf *b)
{
	struct page *pg = page_new();
	enum err e;

	buf_add_str(b, BEGINNING);
	json_quote(b, group_key_name(&g->key));
	buf_add_str(b, ",\"stream\":");
	json_quote(b, g->feed.name);
	buf_add_str(b, ",\"settings\":");
	group_settings_print(b, &g->rec.settings);
	if (g->rec.is_paused)
		buf_add_str(b, ",\"paused\":true");
	if ((e = print_next(g, b, pg)) == ERR_OK)
		e = print_unacked(g, b, pg);
	buf_add_str(b, "}\n");
	page_free(&pg);
	return e;
}

enum err
group_export_next(
    struct txn *tx, struct slice stream, struct group_key *k, struct buf *b)
{
	struct open_group g = {.tx = tx, .key = *k, .keeps_links = true};
	enum err e;

	do
		e = tbl_groups_next(tx, slice("", 0), &g.key, &g.rec);
	while (e == ERR_OK && stream.n > 0 &&
	       !slice_eq(group_key_stream(&g.key), stream));
	if (e != ERR_OK)
		return e;
	if ((e = group_open(&g, group_key_stream(&g.key), identity_server(),
		 true)) == ERR_OK)
		e = print_group(&g, b);
	group_close(&g);
	*k = g.key;
	return e;
}

enum err
group_export_one(struct txn *tx, const struct group_key *k, struct buf *b)
{
	struct open_group g = {.tx = tx, .key = *k, .keeps_links = true};
	enum err e = tbl_groups_get(tx, &g.key, &g.rec);

	if (e == ERR_OK)
		e = group_open(
		    &g, group_key_stream(k), identity_server(), true);
	if (e == ERR_OK)
		e = print_group(&g, b);
	group_close(&g);
	return e == ERR_TAKEN ? ERR_NO_EVENT : e;
}

bool
group_export_is_line(struct slice line)
{
	return slice_starts(slice_trim(line), BEGINNING);
}

bool
group_export_add_line(struct buf *group, struct slice line)
{
	struct json_value unused;

	if (group->n > 0)
		buf_add_char(group, ' ');
	buf_add_slice(group, line);
	return buf_failed(group) || group->n > MAX_BROKEN ||
	       json_parse(&unused, buf_slice(group), NULL);
}

/* What a line says, with strings as they stand in it. */
struct line {
	struct json_value group, stream, settings, next, unacked, paused;
};

static bool
read_line(struct line *l, struct slice text)
{
	struct {
		const char *name;
		struct json_value *value;
	} members[] = {{"group", &l->group}, {"stream", &l->stream},
	    {"settings", &l->settings}, {"next", &l->next},
	    {"unanswered", &l->unacked}, {"paused", &l->paused}};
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
    struct open_group *g, int64_t number, struct slice stream, int64_t *place)
{
	struct stream_record r;
	struct index_key key;
	uint64_t position;
	enum err e = tbl_streams_get(g->tx, stream, &r);

	if (e == ERR_OK)
		e = tbl_events_position(g->tx, r.id, number, &position);
	if (e != ERR_OK)
		return e == ERR_NO_STREAM ? ERR_NO_EVENT : e;
	*place = (int64_t)position;
	if (g->feed.source.is_all)
		return ERR_OK;
	index_key_make(&key, &g->feed.source.index);
	return index_merge_find(g->tx, &key, position, place);
}

static enum err
find_place(struct open_group *g, struct json_value v, int64_t *place)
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
		 g->feed.source.is_own)
		e = ERR_OK;
	else if (i > 0 && i < text.n && text.p[i] == '@' &&
		 !g->feed.source.is_own)
		e = find_event(
		    g, number, slice_from(buf_slice(&text), i + 1), place);
	buf_fini(&text);
	return e;
}

static enum err
restore_group(struct open_group *g, const struct line *l)
{
	struct page *pg = page_new();
	struct json_value v;
	struct json_iter it;
	int64_t place;
	enum err e = ERR_OK;

	g->key.is_filtered = g->rec.settings.filter_len > 0;
	g->rec.next = group_feed_end(&g->feed);
	if (slice_is(l->next.text, "\"" FROM_START "\""))
		g->rec.next = 0;
	else if (l->next.kind == JSON_KIND_STRING)
		e = find_place(g, l->next, &g->rec.next);
	g->rec.start = g->rec.next;
	g->rec.has_progress =
	    g->rec.next != g->rec.settings.numbers[GROUP_START];
	g->rec.is_paused = slice_is(l->paused.text, "true");
	json_iter_init(&it, l->unacked);
	while (e == ERR_OK && json_iter_next(&it, &v))
		if ((e = find_place(g, v, &place)) == ERR_OK)
			e = group_requeue(g, place, pg);
		else if (e == ERR_NO_EVENT)
			e = ERR_OK;
	if (e == ERR_OK)
		e = tbl_groups_put(g->tx, &g->key, &g->rec);
	page_free(&pg);
	return e;
}

static enum err
make_key(struct group_key *k, const struct line *l)
{
	struct buf stream = {0}, name = {0};
	enum err e = ERR_NO_MEMORY;

	json_unescape(&stream, l->stream.text);
	json_unescape(&name, l->group.text);
	if (!buf_failed(&stream) && !buf_failed(&name))
		e = group_key_make(k, buf_slice(&stream), buf_slice(&name))
			? ERR_OK
			: ERR_INVALID;
	buf_fini(&stream);
	buf_fini(&name);
	return e;
}

/* Begin with an empty group.  Only a migration replaces one. */
static enum err
claim_key(struct open_group *g, bool is_migration)
{
	struct task unused = {.kind = TASK_DELETE};
	struct open_group old = {.tx = g->tx, .key = g->key, .task = &unused};
	enum err e = tbl_groups_get(g->tx, &old.key, &old.rec);

	g->rec.created = clock_now_ticks() / (CLOCK_TICKS_PER_S / 1000);
	g->rec.is_replaceable = is_migration;
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	if (!is_migration || !old.rec.is_replaceable)
		return ERR_TAKEN;
	e = reposition_at(&old, 0);
	return e == ERR_OK ? tbl_groups_delete(g->tx, &old.key) : e;
}

static enum err
restore_line(struct txn *tx, struct slice text, bool is_migration)
{
	struct open_group g = {.tx = tx, .keeps_links = true};
	struct group_json settings = {0};
	struct line l;
	enum err e;

	if (!read_line(&l, text))
		return ERR_INVALID;
	if ((e = make_key(&g.key, &l)) != ERR_OK ||
	    (e = claim_key(&g, is_migration)) != ERR_OK)
		return e;
	settings.json = l.settings.text;
	e = group_settings_parse(&g.rec.settings, &settings);
	if (e == ERR_OK)
		e = group_open(
		    &g, group_key_stream(&g.key), identity_server(), true);
	if (e == ERR_OK)
		e = restore_group(&g, &l);
	group_close(&g);
	return e;
}

enum err
group_import(struct txn *tx, struct slice line)
{
	return restore_line(tx, line, false);
}

enum err
group_migrate_line(struct txn *tx, struct slice line)
{
	return restore_line(tx, line, true);
}

enum err
group_migrate(struct txn *tx, const struct migrated_group *m)
{
	struct open_group g = {.tx = tx, .key = m->key};
	enum err e = claim_key(&g, true);

	g.key.is_filtered = m->settings.filter_len > 0;
	g.rec.settings = m->settings;
	g.rec.next = g.rec.checkpoint = m->next;
	g.rec.start = m->has_progress ? 0 : m->next;
	g.rec.has_progress = m->has_progress;
	return e == ERR_OK ? tbl_groups_put(tx, &g.key, &g.rec) : e;
}

enum err
group_remove_migrated(struct txn *tx)
{
	struct open_group g = {.tx = tx};
	struct group_key key = {.n = 0};
	enum err e;

	while (
	    (e = tbl_groups_next(tx, slice("", 0), &key, &g.rec)) == ERR_OK) {
		g.key = key;
		if (g.rec.is_replaceable && (e = claim_key(&g, true)) != ERR_OK)
			return e;
	}
	return e == ERR_NO_EVENT ? ERR_OK : e;
}
