#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/identity.h"
#include "lib/json/json.h"
#include "store/audit/record.h"
#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/events/derived_name.h"
#include "store/events/field_erasure.h"
#include "store/events/page.h"
#include "store/events/tag.h"
#include "store/index/cursor.h"
#include "store/index/settings.h"
#include "store/maintenance/erasure/erase.h"
#include "store/maintenance/erasure/partition_sweep.h"
#include "store/process/transaction.h"
#include "store/process/writer/submit.h"

/* Few, since their sizes are not known. */
#define COPIES_AT_ONCE 32

/* Appends wait while the old records are written to the log. */
#define ENOUGH_BYTES (1u << 20)

struct scan {
	struct erasure_choice choice;
	uint64_t end;      /* only events below this position */
	int64_t from;      /* a number, or for a tag a position; 0 at first */
	struct page *page; /* gets the events, erased or not; perhaps none */

	/* Results. */
	uint64_t stream_ids[ERASURE_MAX_EVENTS]; /* of the page's entries */
	int64_t next;                            /* from, for the next call */
	bool is_done;
	bool has_scavenged; /* some of an ordinary stream's chosen events */
};

struct progress {
	struct store *store;
	struct erase *request;
	struct scan scan;
	struct erasure next;        /* what the next change erases */
	struct erase_counts counts; /* with that change */
	struct buf streams;         /* a bit for each id that was counted */
	struct field_erasure trial;
	bool has_started;
	uint64_t end; /* the position after the last change */
};

static bool
has_capacity(const struct scan *s, size_t scanned)
{
	return scanned < ERASURE_MAX_EVENTS &&
	       page_bytes(s->page) < ENOUGH_BYTES;
}

static enum err
add_event(struct scan *s, struct slice stream, uint64_t stream_id,
    const struct event *ev)
{
	struct entry *entry;
	enum err e = page_add(s->page, &entry);

	if (e != ERR_OK)
		return e;
	s->stream_ids[page_count(s->page) - 1] = stream_id;
	entry->event = *ev;
	return page_copy(s->page, stream, &entry->stream);
}

/* Add the event with the next number, or pass the gap that is there. */
static enum err
add_next_number(struct txn *tx, struct scan *s, uint64_t stream_id)
{
	struct event ev = {.number = s->next++};
	struct events_gap gap;
	enum err e = tbl_events_get(tx, s->page, stream_id, &ev);

	if (e == ERR_OK) {
		s->is_done = ev.position >= s->end;
		return s->is_done
			   ? ERR_OK
			   : add_event(s, s->choice.stream, stream_id, &ev);
	}
	if (e == ERR_NO_EVENT && (e = tbl_events_find_gap(tx, stream_id,
				      ev.number, &gap)) == ERR_OK) {
		s->next = gap.to + 1;
		s->has_scavenged |= !name_is_system(s->choice.stream);
	}
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
scan_stream(struct txn *tx, struct scan *s)
{
	const int64_t only = s->choice.number;
	struct stream_record r;
	int64_t last;
	size_t n;
	enum err e = tbl_streams_get(tx, s->choice.stream, &r);

	if (e != ERR_OK)
		return e;
	if (r.last == EVENT_NUMBER_NONE && !r.is_deleted)
		return ERR_NO_STREAM;
	if (only > r.last)
		return ERR_NO_EVENT;
	last = only == EVENT_NUMBER_NONE ? r.last : only;
	s->has_scavenged |= !name_is_system(s->choice.stream) &&
			    r.first > (only == EVENT_NUMBER_NONE ? 0 : only);
	if (s->next < r.first)
		s->next = r.first;
	if (s->next < only)
		s->next = only;
	for (n = 0; s->next <= last && !s->is_done && has_capacity(s, n); n++)
		if ((e = add_next_number(tx, s, r.id)) != ERR_OK)
			return e;
	s->is_done = s->is_done || s->next > last;
	return ERR_OK;
}

/* An index keeps the entries of events that have been scavenged. */
static enum err
add_indexed(struct txn *tx, struct scan *s, const struct index_entry *at)
{
	struct event ev = {.number = at->number};
	char name[STREAM_MAX_META_NAME];
	size_t n;
	enum err e = tbl_events_get(tx, s->page, at->stream_id, &ev);

	s->next = (int64_t)at->position + 1;
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	e = tbl_streams_name(tx, at->stream_id, name, &n);
	return e == ERR_OK ? add_event(s, slice(name, n), at->stream_id, &ev)
			   : e;
}

static enum err
scan_tag(struct txn *tx, struct scan *s)
{
	struct index_name name = {.kind = INDEX_TAG, .of = s->choice.tag};
	struct index_cursor c = {.tx = tx};
	size_t n;
	enum err e = index_settings_require(tx, &name);

	if (e != ERR_OK)
		return e;
	index_key_make(&c.key, &name);
	if ((e = index_cursor_open(&c)) == ERR_OK)
		e = index_cursor_seek(&c, (uint64_t)s->from);
	for (n = 0; e == ERR_OK; n++) {
		s->is_done =
		    c.is_done || index_cursor_entry(&c)->position >= s->end;
		if (s->is_done || !has_capacity(s, n))
			break;
		if ((e = add_indexed(tx, s, index_cursor_entry(&c))) == ERR_OK)
			e = index_cursor_step(&c);
	}
	return e;
}

/* A txn_body_f: refill the page with as many events as one change erases. */
static enum err
scan_next(struct txn *tx, void *scan)
{
	struct scan *s = scan;

	page_reset(s->page);
	s->next = s->from;
	s->is_done = false;
	return s->choice.stream.n > 0 ? scan_stream(tx, s) : scan_tag(tx, s);
}

static void
count_stream(struct progress *p, uint64_t id)
{
	const char bit = (char)(1 << id % 8);

	while (p->streams.n <= id / 8 && !buf_failed(&p->streams))
		buf_add_char(&p->streams, 0);
	if (buf_failed(&p->streams) || (p->streams.p[id / 8] & bit) != 0)
		return;
	p->streams.p[id / 8] |= bit;
	p->counts.streams++;
}

static void
plan_item(struct progress *p, struct erasure_item item, uint64_t stream_id,
    size_t bytes)
{
	p->next.items[p->next.n++] = item;
	p->counts.events++;
	p->counts.bytes += bytes;
	count_stream(p, stream_id);
}

static enum err
plan_event(struct progress *p, const struct entry *entry, uint64_t stream_id)
{
	const struct slice fields = p->request->fields;
	const struct event *ev = &entry->event;
	const struct erasure_item item = {
	    entry->stream, ev->number, field_list_for(fields, ev->type)};
	struct event after = *ev;
	enum err e = ERR_OK;

	if (!erasure_is_allowed(item.stream, item.number))
		return ERR_OK;
	p->request->each(p->request->arg, entry);
	if (erasure_is_done(entry->stream, ev)) {
		p->counts.already_erased++;
	} else if (fields.n == 0) {
		erasure_blank(entry->stream, &after);
		plan_item(p, item, stream_id,
		    ev->data.n - after.data.n + ev->metadata.n);
	} else if ((e = field_erasure_apply(&p->trial, fields, &after)) ==
		       ERR_OK &&
		   p->trial.has_changed) {
		plan_item(p, item, stream_id, p->trial.bytes);
	} else {
		p->counts.already_erased += p->trial.found > 0;
	}
	return e;
}

static enum err
plan_change(struct progress *p)
{
	size_t i;
	enum err e = transaction_read(p->store, scan_next, &p->scan);

	if (e != ERR_OK)
		return e;
	p->scan.from = p->scan.next;
	p->next.n = 0;
	for (i = 0; i < page_count(p->scan.page) && e == ERR_OK; i++)
		e = plan_event(
		    p, page_entry(p->scan.page, i), p->scan.stream_ids[i]);
	return e == ERR_OK ? buf_error(&p->streams) : e;
}

static void
add_text(struct buf *b, const char *name, struct slice text)
{
	buf_printf(b, ",\"%s\":", name);
	json_quote(b, text);
}

static void
add_fields(struct buf *b, struct slice fields)
{
	if (fields.n == 0)
		return;
	buf_add_str(b, ",\"fields\":");
	buf_add_slice(b, fields);
}

/*
 * Of a tag only the key is kept: its value may be what has to go.  The same
 * holds for the partition in a system stream's name.
 */
static void
print_record(struct buf *b, const struct progress *p)
{
	const struct erasure_choice *c = &p->request->choice;

	buf_printf(b, "{\"erasureId\":\"%s\"", p->request->id);
	add_text(b, "user", p->request->login);
	if (name_is_system(c->stream))
		add_text(b, "streamCategory", name_category(c->stream));
	else if (c->stream.n > 0)
		add_text(b, "stream", c->stream);
	else
		add_text(b, "tagKey", tag_key(c->tag));
	if (c->number != EVENT_NUMBER_NONE)
		buf_printf(b, ",\"number\":%" PRId64, c->number);
	add_fields(b, p->request->fields);
	if (p->request->reason.n > 0)
		add_text(b, "reason", p->request->reason);
	if (p->scan.is_done)
		buf_printf(b,
		    ",\"events\":%" PRIu64 ",\"bytes\":%" PRIu64
		    ",\"streams\":%" PRIu64 ",\"alreadyErased\":%" PRIu64,
		    p->counts.events, p->counts.bytes, p->counts.streams,
		    p->counts.already_erased);
	buf_add_char(b, '}');
}

static enum err
make_record(struct new_event *ne, const char *type, const struct buf *data)
{
	struct event ev = {.flags = EVENT_DATA_IS_JSON,
	    .type = slice_str(type),
	    .data = buf_slice(data)};

	guid_random(&ev.id);
	return buf_failed(data) ? ERR_NO_MEMORY : new_event_init(ne, &ev);
}

/* The reason is free text, which must not go where nothing can remove it. */
static struct slice
prepare_audit(char **storage, const char *type, const struct buf *data)
{
	json_t *details = json_loadb(data->p, data->n, JSON_ALLOW_NUL, NULL);
	const char *user = json_string_value(json_object_get(details, "user"));

	json_object_del(details, "reason");
	return audit_prepare(
	    storage, type + 1, slice_str(user != NULL ? user : ""), details);
}

/* Erase p->next, with a record unless the type is NULL. */
static enum err
submit_erasure(struct progress *p, const char *type, const struct buf *data)
{
	struct new_event record = {.record = NULL};
	struct append a = {.kind = APPEND_EMPTY,
	    .stream = slice_str(ERASURE_STREAM),
	    .expected = EXPECT_ANY,
	    .who = identity_server()};
	char *audit = NULL;
	enum err e;

	if (type != NULL) {
		if ((e = make_record(&record, type, data)) != ERR_OK)
			return e;
		a.kind = APPEND_EVENTS;
		a.events = &record;
		a.n = 1;
		a.audit = prepare_audit(&audit, type, data);
	}
	e = submit_change(
	    p->store, &(struct change){.appends = &a, .erasure = &p->next});
	new_event_fini(&record);
	free(audit);
	p->has_started = true;
	if (e == ERR_OK && a.has_position)
		p->end = a.position + 1;
	return e;
}

static enum err
submit_next(struct progress *p)
{
	const char *type = p->has_started ? NULL : "$ErasureStarted";
	struct buf data = {0};
	enum err e;

	print_record(&data, p);
	e = submit_erasure(
	    p, p->scan.is_done ? ERASURE_COMPLETED : type, &data);
	buf_fini(&data);
	return e;
}

static enum err
erase_next(struct progress *p)
{
	enum err e = plan_change(p);

	if (e == ERR_OK && !p->request->is_dry_run &&
	    (p->next.n > 0 ||
		(p->scan.is_done && (p->has_started || p->scan.has_scavenged))))
		e = submit_next(p);
	if (e == ERR_OK)
		p->request->counts = p->counts;
	return e;
}

enum err
erase_run(struct store *st, struct erase *request)
{
	struct progress *p = xcalloc(1, sizeof(*p));
	struct guid id;
	enum err e;

	request->counts = p->counts;
	p->store = st;
	p->request = request;
	p->scan.choice = request->choice;
	p->scan.page = page_new();
	guid_random(&id);
	if (request->id[0] == '\0')
		guid_print(request->id, &id);
	if ((e = submit_catch_up(st)) == ERR_OK)
		e = transaction_read_end(st, &p->scan.end);
	while (e == ERR_OK && !p->scan.is_done)
		e = erase_next(p);
	if (e == ERR_OK)
		e = transaction_await_end(st, p->end);
	request->has_scavenged = p->scan.has_scavenged;
	page_free(&p->scan.page);
	field_erasure_fini(&p->trial);
	buf_fini(&p->streams);
	free(p);
	return e;
}

/* Whether the next change can take an item: its record names one list. */
static bool
has_room_for(const struct progress *p, struct slice fields)
{
	return p->next.n == 0 || (p->next.n < COPIES_AT_ONCE &&
				     slice_eq(p->next.items[0].fields, fields));
}

static enum err
submit_items(struct progress *p, const char *type, const struct erase *request)
{
	struct buf data = {0};
	enum err e;

	buf_printf(&data, "{\"erasureId\":\"%s\"", request->id);
	add_text(&data, "user", request->login);
	add_fields(&data, p->next.items[0].fields);
	buf_printf(&data, ",\"events\":%zu}", p->next.n);
	e = submit_erasure(p, type, &data);
	buf_fini(&data);
	p->next.n = 0;
	return e;
}

/*
 * Whether to execute a deletion, whose expected version is that of an erased
 * result.  ERR_TAKEN: the stream is no partition's, or it shows other results.
 */
static enum err
check_emptied(struct txn *tx, void *deletion)
{
	const struct append *a = deletion;
	struct stream_record r;
	unsigned int flags;
	int64_t number;
	bool is_partition;
	enum err e = partition_sweep_covers(tx, a->stream, &is_partition);

	if (e != ERR_OK || (e = tbl_streams_get(tx, a->stream, &r)) != ERR_OK)
		return e;
	if (!is_partition || r.last != a->expected || r.is_deleted ||
	    settings_soft_deleted(&r.settings))
		return ERR_TAKEN;
	for (number = r.last; e == ERR_OK && number >= r.first &&
			      number >= r.settings.truncate_before;
	     number--)
		if ((e = tbl_events_flags(tx, r.id, number, &flags)) ==
			ERR_OK &&
		    (flags & EVENT_ERASED) == 0)
			return ERR_TAKEN;
	return e == ERR_NO_EVENT ? ERR_TAKEN : e;
}

static enum err
delete_if_emptied(
    struct store *st, const struct erasure_item *result, struct slice login)
{
	char *record;
	struct append a = {.kind = APPEND_SOFT_DELETE,
	    .stream = result->stream,
	    .expected = result->number,
	    .who = identity_server(),
	    .audit = audit_prepare(&record, "StreamDeleted", login,
		json_pack("{so sb ss}", "stream",
		    audit_stream_name(result->stream), "hard", false, "with",
		    "erasure"))};
	enum err e = transaction_read(st, check_emptied, &a);

	if (e == ERR_OK)
		e = submit_change(st, &(struct change){.appends = &a});
	free(record);
	return e == ERR_TAKEN || e == ERR_NO_STREAM || e == ERR_WRONG_VERSION
		   ? ERR_OK
		   : e;
}

enum err
erase_copies(struct store *st, const struct erase *request,
    const struct erasure_item *items, size_t n)
{
	struct progress *p = xcalloc(1, sizeof(*p));
	size_t i;
	enum err e = ERR_OK;

	p->store = st;
	/* Newest first: only a copy that is still whole leads to its copies. */
	for (i = n; i > 0 && e == ERR_OK; i--) {
		p->next.items[p->next.n++] = items[i - 1];
		if (i == 1 || !has_room_for(p, items[i - 2].fields))
			e = submit_items(p, "$CopiesErased", request);
	}
	if (e == ERR_OK)
		e = transaction_await_end(st, p->end);
	for (i = 0; i < n && e == ERR_OK; i++)
		if (derived_name_is_result(items[i].stream))
			e = delete_if_emptied(st, &items[i], request->login);
	free(p);
	return e;
}

struct lookup {
	struct slice records; /* that are left */
	struct backup_erasure record;
	struct field_erasure trial;
	struct page *names;
	struct erasure_item item; /* the result */
};

/* A txn_body_f.  ERR_NO_EVENT: there is nothing to erase. */
static enum err
find_listed(struct txn *tx, void *arg)
{
	struct lookup *l = arg;
	struct block_record r;
	struct event ev;
	enum err e;

	if ((e = event_log_get(tx, l->record.position, &r)) != ERR_OK ||
	    (e = event_decode(&ev, r.event)) != ERR_OK)
		return e;
	l->item = (struct erasure_item){r.stream, r.number, l->record.fields};
	if (guid_cmp(&ev.id, &l->record.id) != 0 ||
	    !erasure_is_allowed(r.stream, r.number) ||
	    erasure_is_done(r.stream, &ev))
		return ERR_NO_EVENT;
	if ((e = field_erasure_apply(&l->trial, l->item.fields, &ev)) != ERR_OK)
		return e;
	if (l->item.fields.n > 0 && !l->trial.has_changed)
		return ERR_NO_EVENT;
	return page_copy(l->names, r.stream, &l->item.stream);
}

/* Consume records until the next change is full. */
static enum err
plan_listed(struct progress *p, struct lookup *l)
{
	struct slice rest = l->records;
	enum err e;

	page_reset(l->names);
	for (; backup_erasure_next(&rest, &l->record) &&
	       has_room_for(p, l->record.fields);
	     l->records = rest)
		if ((e = transaction_read(p->store, find_listed, l)) == ERR_OK)
			p->next.items[p->next.n++] = l->item;
		else if (e != ERR_NO_EVENT)
			return e;
	return ERR_OK;
}

enum err
erase_listed(struct store *st, struct slice records, uint64_t *n)
{
	struct progress *p = xcalloc(1, sizeof(*p));
	struct lookup l = {.records = records, .names = page_new()};
	struct erase request = {.login = slice_str("")};
	struct guid id;
	enum err e = ERR_OK;

	p->store = st;
	guid_random(&id);
	guid_print(request.id, &id);
	while (e == ERR_OK && (e = plan_listed(p, &l)) == ERR_OK &&
	       p->next.n > 0) {
		*n += p->next.n;
		e = submit_items(p, "$ErasureInherited", &request);
	}
	page_free(&l.names);
	field_erasure_fini(&l.trial);
	free(p);
	return e;
}
