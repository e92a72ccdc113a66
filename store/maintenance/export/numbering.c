#include "config.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/be.h"
#include "lib/hex.h"
#include "lib/json/string.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/retired.h"
#include "store/bdb/tables/streams.h"
#include "store/bdb/tables/user_keys.h"
#include "store/events/page.h"
#include "store/index/entry.h"
#include "store/index/key_name.h"
#include "store/maintenance/export/numbering.h"
#include "store/maintenance/import/positions.h"
#include "store/read/source.h"

#define PAGE_BYTES  ((size_t)1 << 20)
#define PAGE_BLOCKS 20000 /* that are scanned */

static enum err
identify_store(struct txn *tx, struct guid *id)
{
	unsigned char raw[sizeof(id->b) + sizeof(uint64_t)] = {0};
	struct page *pg = page_new();
	const struct event *first;
	enum err e = stream_all(tx, 0, 1, pg);

	if (e == ERR_OK && page_count(pg) > 0) {
		first = &page_entry(pg, 0)->event;
		memcpy(raw, first->id.b, sizeof(id->b));
		be_put64(raw + sizeof(id->b), (uint64_t)first->created);
	}
	guid_from_name(id, slice(raw, sizeof(raw)));
	page_free(&pg);
	return e;
}

enum err
numbering_read_header(struct txn *tx, void *header)
{
	struct numbering_header *h = header;
	struct counters counters;
	struct all_row last;
	struct move move;
	size_t n = 1;
	enum err e = tbl_move_get(tx, &move);

	*h = (struct numbering_header){.is_migrated = e == ERR_OK,
	    .irregular_end = move.irregular_end,
	    .unindexed_end = move.unindexed_end,
	    .has_offsets = move.has_offsets};
	if ((e != ERR_OK && e != ERR_NO_EVENT) ||
	    (e = stream_end(tx, &h->end)) != ERR_OK ||
	    (e = tbl_counters_get(tx, &counters)) != ERR_OK)
		return e;
	h->floor = MAX(counters.floor, h->end);
	h->events_end = h->end;
	if ((e = identify_store(tx, &h->store)) == ERR_OK &&
	    (e = tbl_all_read_back(tx, h->end, &last, &n)) == ERR_OK)
		h->events_end = n > 0 ? last.position + 1 : 0;
	return e;
}

void
numbering_print_header(struct buf *b, const struct numbering_header *h)
{
	char id[GUID_TEXT_LEN + 1];

	guid_print(id, &h->store);
	buf_printf(b,
	    "{\"store\":\"%s\",\"end\":%" PRIu64 ",\"eventsEnd\":%" PRIu64
	    ",\"floor\":%" PRIu64 ",\"irregularEnd\":%" PRIu64
	    ",\"unindexedEnd\":%" PRIu64 ",\"byteOffsets\":%s}",
	    id, h->end, h->events_end, h->floor, h->irregular_end,
	    h->unindexed_end, h->has_offsets ? "true" : "false");
}

/* A position, or a number in an index. */
static bool
parse_place(struct slice text, uint64_t *place)
{
	int64_t n;

	if (!json_int(text, &n) || (uint64_t)n > NUMBERING_MAX_POSITION)
		return false;
	*place = (uint64_t)n;
	return true;
}

static struct slice
without_quotes(struct json_value v)
{
	return v.kind == JSON_KIND_STRING ? slice(v.text.p + 1, v.text.n - 2)
					  : slice("", 0);
}

bool
numbering_parse_header(struct numbering_header *h, struct slice text)
{
	struct json_value v;

	if (!json_parse(&v, text, NULL))
		return false;
	h->has_offsets = slice_is(json_member(v, "byteOffsets").text, "true");
	return guid_parse(&h->store, without_quotes(json_member(v, "store"))) &&
	       parse_place(json_member(v, "end").text, &h->end) &&
	       parse_place(json_member(v, "eventsEnd").text, &h->events_end) &&
	       parse_place(json_member(v, "floor").text, &h->floor) &&
	       parse_place(
		   json_member(v, "irregularEnd").text, &h->irregular_end) &&
	       parse_place(
		   json_member(v, "unindexedEnd").text, &h->unindexed_end) &&
	       h->events_end <= h->end && h->end <= h->floor;
}

void
numbering_describe(const struct numbering_header *h, struct import_move *m)
{
	if (m->floor < h->floor)
		m->floor = h->floor;
	m->move.irregular_end = h->irregular_end;
	m->move.unindexed_end = h->unindexed_end;
	m->move.has_offsets = h->has_offsets;
}

static void
print_key(struct buf *b, struct slice raw)
{
	char text[2 * INDEX_KEY_MAX + 1];

	hex_print(text, (const unsigned char *)raw.p, raw.n);
	buf_add(b, text, 2 * raw.n);
}

static bool
parse_key(struct index_key *key, struct slice text)
{
	unsigned char raw[INDEX_KEY_MAX];
	size_t i;
	int byte;

	if (text.n % 2 != 0 || text.n / 2 > sizeof(raw))
		return false;
	for (i = 0; i < text.n / 2; i++) {
		if ((byte = hex_byte(text.p + 2 * i)) < 0)
			return false;
		raw[i] = (unsigned char)byte;
	}
	return tbl_indexes_key_parse(key, slice(raw, i));
}

void
numbering_print_cursor(struct buf *b, const struct numbering_cursor *c)
{
	if (c->key.n == 0)
		return;
	print_key(b, slice(c->key.raw, c->key.n));
	buf_printf(b, "-%" PRIu64, c->block);
}

bool
numbering_parse_cursor(struct numbering_cursor *c, struct slice text)
{
	*c = (struct numbering_cursor){.block = 0};
	return text.n == 0 || (parse_key(&c->key, slice_take(&text, '-')) &&
				  parse_place(text, &c->block));
}

/* No reader has a number in these, so they are simply built again. */
static bool
is_unnumbered(const struct index_key *key)
{
	static const struct index_rule rule = {
	    .kind = INDEX_SUPPLEMENT_KIND, .id = INDEX_SUPPLEMENT_ID};

	return tbl_indexes_key_has_rule(key, &rule) ||
	       index_key_user_id(key) != 0;
}

void
numbering_print_index(struct buf *b, const struct index_key *key)
{
	struct index_rule rule = {.kind = INDEX_CATEGORY};
	unsigned char raw[INDEX_KEY_MAX];
	struct slice of;

	while (rule.kind < INDEX_TAG && !tbl_indexes_key_has_rule(key, &rule))
		rule.kind++;
	if (tbl_indexes_key_has_rule(key, &rule) &&
	    tbl_indexes_key_name(key, &of) && json_utf8_valid(of)) {
		buf_printf(b, "\"%s", index_name_prefix(rule.kind));
		json_escape(b, of);
	} else {
		buf_add_char(b, '"');
		print_key(b, tbl_indexes_key_reveal(key, raw));
	}
	buf_add_char(b, '"');
}

/* ERR_NO_EVENT: no link to the entry's event is at its position. */
static enum err
find_link(struct txn *tx, const struct index_entry *entry)
{
	struct all_row unused;
	uint64_t position;
	enum err e =
	    tbl_events_position(tx, entry->stream_id, entry->number, &position);

	if (e == ERR_OK && position == entry->position)
		return ERR_NO_EVENT;
	/* A gap in the stream's numbers has no position to read. */
	if (e == ERR_OK || e == ERR_NO_EVENT || e == ERR_CORRUPT)
		e = tbl_all_get(tx, entry->position, &unused);
	return e;
}

static enum err
print_target(struct txn *tx, struct buf *b, const struct index_entry *entry)
{
	char name[STREAM_MAX_META_NAME];
	int64_t event = entry->number;
	size_t n;
	enum err e = tbl_streams_name(tx, entry->stream_id, name, &n);

	if (e != ERR_OK)
		return e;
	if (event != EVENT_NUMBER_TOMB && name_is_meta(slice(name, n)))
		event &= ~INDEX_ENTRY_NOTICE;
	buf_add_char(b, ',');
	json_quote(b, slice(name, n));
	buf_printf(b, ",%" PRId64, event);
	if (!name_is_meta(slice(name, n)) &&
	    (e = find_link(tx, entry)) == ERR_OK)
		buf_add_str(b, ",true");
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* Cut a block off at a position, and before gaps that later blocks imply. */
static enum err
trim_block(struct txn *tx, const struct index_key *key, struct index_block *b,
    uint64_t end)
{
	struct index_entry entries[INDEX_BLOCK];
	struct index_block next;
	enum err e = ERR_NO_EVENT;

	index_block_read(b, entries);
	while (b->n > 0 && entries[b->n - 1].position >= end)
		b->n--;
	if (b->n == INDEX_BLOCK && index_entry_is_gap(&entries[b->n - 1]))
		e = tbl_indexes_get(tx, key, b->number + 1, &next);
	/* A gap that repeats a position only pads. */
	while (b->n > 0 && index_entry_is_gap(&entries[b->n - 1]) &&
	       (e == ERR_OK || (b->n > 1 && entries[b->n - 1].position ==
						entries[b->n - 2].position)))
		b->n--;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* Release 0.4 refuses a concealed key, so that is printed as a retired one. */
static enum err
print_index_member(struct txn *tx, struct buf *b, struct index_key key,
    const struct index_block *block)
{
	enum err e = index_key_find_name(tx, &key, block);

	if (e != ERR_OK && e != ERR_NO_EVENT)
		return e;
	if (e == ERR_NO_EVENT)
		tbl_indexes_key_retired(&key, &key);
	buf_add_str(b, "{\"index\":");
	numbering_print_index(b, &key);
	if (e == ERR_NO_EVENT)
		buf_add_str(b, ",\"isConcealed\":true");
	return ERR_OK;
}

enum err
numbering_print_block(struct txn *tx, struct buf *b,
    const struct numbering_cursor *c, uint64_t end)
{
	struct index_entry entries[INDEX_BLOCK];
	struct index_block block;
	unsigned int i;
	enum err e;

	if (is_unnumbered(&c->key))
		return ERR_OK;
	if ((e = tbl_indexes_get(tx, &c->key, c->block, &block)) != ERR_OK ||
	    (e = trim_block(tx, &c->key, &block, end)) != ERR_OK ||
	    block.n == 0 ||
	    (e = print_index_member(tx, b, c->key, &block)) != ERR_OK)
		return e;
	index_block_read(&block, entries);
	buf_add_str(b, ",\"entries\":[");
	for (i = 0; i < block.n && e == ERR_OK; i++) {
		if (index_entry_is_gap(&entries[i]) && i + 1 < block.n)
			continue;
		buf_printf(b, "[%" PRIu64 ",%" PRIu64,
		    c->block * INDEX_BLOCK + i, entries[i].position);
		if (!index_entry_is_gap(&entries[i]))
			e = print_target(tx, b, &entries[i]);
		buf_add_str(b, i + 1 < block.n ? "]," : "]]}");
	}
	return e;
}

static bool
parse_index(
    struct index_key *key, struct json_value document, struct buf *names)
{
	const struct json_value v = json_member(document, "index");
	struct index_name name;

	if (v.kind != JSON_KIND_STRING)
		return false;
	if (index_name_parse(json_keep(names, v.text), &name)) {
		index_key_make(key, &name);
		return true;
	}
	if (!parse_key(key, without_quotes(v)) || is_unnumbered(key))
		return false;
	return !slice_is(json_member(document, "isConcealed").text, "true") ||
	       tbl_indexes_key_revive(key);
}

static bool
parse_entry(struct index_link *link, struct json_value v, struct buf *names)
{
	struct json_iter it;
	const char *why;
	uint64_t number;

	json_iter_init(&it, v);
	if (!json_iter_next(&it, &v) || !parse_place(v.text, &number) ||
	    !json_iter_next(&it, &v) || !parse_place(v.text, &link->position))
		return false;
	link->number = (int64_t)number;
	if (!json_iter_next(&it, &v))
		return true;
	if (v.kind == JSON_KIND_STRING)
		link->stream = json_keep(names, v.text);
	if (!name_check(link->stream, &why) || !json_iter_next(&it, &v) ||
	    !json_int(v.text, &link->event) || link->event < 0)
		return false;
	link->is_indirect = json_iter_next(&it, &v);
	return !link->is_indirect || slice_is(v.text, "true");
}

bool
numbering_parse_block(struct numbering_block *b, struct slice text)
{
	struct index_link *link;
	struct index_key key;
	struct json_value v;
	struct json_iter it;

	buf_reset(&b->names);
	if (!json_parse(&v, text, NULL) || !buf_reserve(&b->names, text.n) ||
	    !parse_index(&key, v, &b->names))
		return false;
	v = json_member(v, "entries");
	if (v.kind != JSON_KIND_ARRAY)
		return false;
	json_iter_init(&it, v);
	for (b->n = 0; json_iter_next(&it, &v); b->n++) {
		if (b->n == INDEX_BLOCK)
			return false;
		link = &b->links[b->n];
		*link = (struct index_link){.key = key, .stream = slice("", 0)};
		if (!parse_entry(link, v, &b->names) ||
		    (b->n > 0 && (link->number <= link[-1].number ||
				     link->position <= link[-1].position)))
			return false;
	}
	return b->n > 0;
}

struct page_walk {
	struct txn *tx;
	struct numbering_page *page;
	struct numbering_header header;
	size_t scanned;
};

/* A tbl_indexes_each_f.  ERR_TOO_LARGE: the page is full. */
static enum err
add_to_page(void *arg, const struct index_key *key, const struct index_block *b)
{
	struct page_walk *w = arg;
	struct numbering_page *p = w->page;
	const size_t before = p->lines->n;
	enum err e = ERR_OK;

	if (before >= PAGE_BYTES || w->scanned++ == PAGE_BLOCKS)
		return ERR_TOO_LARGE;
	p->next = (struct numbering_cursor){*key, b->number};
	if (b->last >= p->from)
		e = numbering_print_block(
		    w->tx, p->lines, &p->next, w->header.end);
	if (p->lines->n > before)
		buf_add_char(p->lines, '\n');
	return e;
}

enum err
numbering_read_page(struct txn *tx, void *page)
{
	struct numbering_page *p = page;
	struct page_walk w = {.tx = tx, .page = p};
	const struct tbl_indexes_walk walk = {.key = p->after.key,
	    .number = p->after.block,
	    .each = add_to_page,
	    .arg = &w};
	struct indexed_position indexed;
	enum err e;

	buf_reset(p->lines);
	if ((e = numbering_read_header(tx, &w.header)) != ERR_OK ||
	    (e = source_progress(tx, &indexed)) != ERR_OK)
		return e;
	if (indexed.position < indexed.end)
		return ERR_BEHIND;
	numbering_print_header(p->lines, &w.header);
	buf_add_char(p->lines, '\n');
	if ((e = tbl_indexes_each(tx, &walk)) == ERR_OK)
		p->next.key.n = 0;
	return e == ERR_TOO_LARGE ? ERR_OK : e;
}

static int
compare_slots(const void *first, const void *second)
{
	const struct numbering_slot *a = first, *b = second;

	if (a->position != b->position)
		return a->position < b->position ? -1 : 1;
	return (a->offset > b->offset) - (a->offset < b->offset);
}

const struct numbering_slot *
numbering_pop(struct numbering_queue *q, uint64_t end)
{
	struct numbering_slot *slots = (void *)q->slots.p;
	const size_t n = q->slots.n / sizeof(*slots);

	if (q->popped == n)
		return NULL;
	if (!q->is_sorted)
		qsort(slots, n, sizeof(*slots), compare_slots);
	q->is_sorted = true;
	return slots[q->popped].position < end ? &slots[q->popped++] : NULL;
}
