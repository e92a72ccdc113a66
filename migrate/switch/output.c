#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "migrate/sources/lookup.h"
#include "migrate/sources/requests.h"
#include "migrate/switch/output.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/bdb/tables/switchover.h"
#include "store/events/link_format.h"
#include "store/events/page.h"
#include "store/projections/projection.h"

#define REGISTRY    PROJECTION_OUTPUT "$all" /* its numbers are the ids */
#define MAX_ANSWERS 1000
#define FNV_BASIS   0x811c9dc5U
#define FNV_PRIME   0x01000193U

struct stamp {
	struct slice name; /* as JSON; empty: KurrentDB's stamp */
	int64_t id;
};

struct inquiry {
	struct txn *tx;
	struct page *page;
	struct slice stream;
	const struct event *event;
	struct stamp stamp;
	bool has_author;
};

static bool
read_stamp(const struct event *ev, struct stamp *s)
{
	struct json_value all, v;
	const char *colon;

	*s = (struct stamp){.name = {"", 0}};
	if (ev->metadata.n == 0 ||
	    memchr(ev->metadata.p, '$', ev->metadata.n) == NULL ||
	    !json_parse(&all, ev->metadata, NULL) ||
	    all.kind != JSON_KIND_OBJECT)
		return false;
	if ((v = json_member(all, "$projection")).kind == JSON_KIND_STRING) {
		s->name = v.text;
		return true;
	}
	v = json_member(all, "$v");
	return v.kind == JSON_KIND_STRING &&
	       (colon = memchr(v.text.p, ':', v.text.n)) != NULL &&
	       json_int(slice(v.text.p + 1, (size_t)(colon - v.text.p) - 1),
		   &s->id) &&
	       s->id >= 0;
}

bool
output_is_stamped(const struct event *ev)
{
	struct stamp s;

	return read_stamp(ev, &s);
}

static bool
is_marked(struct slice stream, const struct event *ev)
{
	const unsigned char *id = ev->id.b;
	uint32_t hash = FNV_BASIS, mark = 0;
	size_t i;

	for (i = 0; i < sizeof(mark); i++) {
		hash = (hash ^ id[i]) * FNV_PRIME;
		mark = mark << 8 | id[sizeof(ev->id.b) - sizeof(mark) + i];
	}
	for (i = 0; i < stream.n; i++)
		hash = (hash ^ (unsigned char)stream.p[i]) * FNV_PRIME;
	return hash == mark;
}

/* One id in four billion seems marked by chance, so the rest must fit too. */
bool
output_is_reset(struct slice stream, const struct event *ev)
{
	struct json_value all;

	return name_is_meta(stream) && ev->metadata.n == 0 &&
	       is_marked(stream, ev) && json_parse(&all, ev->data, NULL) &&
	       json_member(all, "$tb").kind == JSON_KIND_NUMBER;
}

static bool
mentions(struct slice text, const char *word)
{
	return text.n > 0 && memmem(text.p, text.n, word, strlen(word)) != NULL;
}

static bool
is_link(const struct event *ev)
{
	return slice_is(ev->type, LINK_TYPE) || slice_is(ev->type, "$@");
}

/* Many projections only link, or only keep a state. */
static bool
can_write(struct slice query, const struct event *ev)
{
	return mentions(query, "emit") || mentions(query, "copyTo") ||
	       mentions(query, "outputTo") || mentions(query, "esultStream") ||
	       (mentions(query, "link") &&
		   (is_link(ev) || slice_is(ev->type, "$metadata")));
}

/* ERR_NO_EVENT: it is not stored. */
static enum err
read_event(
    const struct inquiry *q, uint64_t id, int64_t number, struct event *ev)
{
	*ev = (struct event){.number = number};
	return number < 0 ? ERR_NO_EVENT
			  : tbl_events_get(q->tx, q->page, id, ev);
}

/* A tbl_streams_each_f.  ERR_NO_EVENT ends the walk. */
static enum err
try_definition(void *arg, struct slice name, const struct stream_record *r)
{
	struct inquiry *q = arg;
	struct json_value all;
	struct event ev;
	enum err e;

	if (!slice_starts(name, PROJECTION_STREAM))
		return ERR_NO_EVENT;
	if ((e = read_event(q, r->id, r->last, &ev)) != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	q->has_author = json_parse(&all, ev.data, NULL) &&
			can_write(json_member(all, "query").text, q->event);
	return q->has_author ? ERR_NO_EVENT : ERR_OK;
}

/*
 * The peer gives another id to a projection that is created there again, so any
 * definition will do.  Only the built-in ones have the same ids everywhere.
 */
static enum err
find_author_by_id(struct inquiry *q)
{
	const struct tbl_streams_walk walk = {
	    .after = slice_str(PROJECTION_STREAM),
	    .each = try_definition,
	    .arg = q};
	struct stream_record r;
	struct event ev;
	enum err e = tbl_streams_get(q->tx, slice_str(REGISTRY), &r);

	if (e == ERR_OK &&
	    (e = read_event(q, r.id, q->stamp.id, &ev)) == ERR_OK &&
	    slice_starts(ev.data, "$"))
		return ERR_OK;
	if (e == ERR_OK || e == ERR_NO_STREAM || e == ERR_NO_EVENT)
		e = tbl_streams_each(q->tx, &walk);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* The copy of a definition outlives its projection. */
static enum err
find_author(struct inquiry *q)
{
	struct buf name = {.limit = STREAM_MAX_NAME};
	struct stream_record r;
	enum err e = ERR_NO_STREAM;

	if (q->stamp.name.n == 0)
		return find_author_by_id(q);
	buf_add_str(&name, PROJECTION_OUTPUT);
	json_unescape(&name, q->stamp.name);
	if (!buf_failed(&name))
		e = tbl_streams_get(q->tx, buf_slice(&name), &r);
	buf_fini(&name);
	q->has_author = e == ERR_OK;
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

/* Rill's projections give metadata to a stream that they begin without any. */
static enum err
check_metadata(const struct inquiry *q, bool *is)
{
	char name[STREAM_MAX_META_NAME];
	struct stream_record meta;
	const enum err e =
	    tbl_streams_get(q->tx, name_meta(name, q->stream), &meta);

	*is = e == ERR_OK;
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

/* Output without a mark was here before the switch. */
static enum err
check_moved(struct txn *tx, const struct event *ev, bool *is)
{
	struct switchover s;
	const enum err e = tbl_switchover_get(tx, &s);

	*is = e == ERR_OK && (s.opened_at == 0 || ev->position < s.opened_at);
	return e;
}

/* Whether no client has begun the stream, as far as its oldest event shows. */
static enum err
check_owner(const struct inquiry *q, bool *is)
{
	struct stream_record r;
	struct event first;
	struct stamp s;
	enum err e = tbl_streams_get(q->tx, q->stream, &r);

	*is = true;
	if (e != ERR_OK || name_is_meta(q->stream) ||
	    (e = read_event(q, r.id, r.first, &first)) != ERR_OK)
		return e == ERR_NO_STREAM || e == ERR_NO_EVENT ? ERR_OK : e;
	if (!(*is = read_stamp(&first, &s)) || is_marked(q->stream, &first))
		return ERR_OK;
	e = check_moved(q->tx, &first, is);
	return e == ERR_OK && *is && s.name.n > 0 ? check_metadata(q, is) : e;
}

static enum err
check_stamp(struct inquiry *q, bool *is)
{
	enum err e = check_owner(q, is);

	if (e == ERR_OK && *is) {
		e = find_author(q);
		*is = q->has_author;
	}
	return e;
}

enum err
output_check_ours(
    struct txn *tx, struct slice stream, const struct event *ev, bool *is)
{
	struct inquiry q = {.tx = tx, .stream = stream, .event = ev};
	enum err e;

	if (!(*is = read_stamp(ev, &q.stamp)) || is_marked(stream, ev))
		return ERR_OK;
	q.page = page_new();
	e = check_moved(tx, ev, is);
	if (e == ERR_OK && *is)
		e = check_stamp(&q, is);
	page_free(&q.page);
	return e;
}

/* An event that both sides have is the same on both. */
enum err
output_check_theirs(
    struct txn *tx, struct slice stream, const struct event *ev, bool *is)
{
	struct inquiry q = {.tx = tx, .stream = stream, .event = ev};
	struct stream_record r;
	struct event ours;
	int64_t number;
	enum err e;

	if (!(*is = read_stamp(ev, &q.stamp)) || is_marked(stream, ev))
		return ERR_OK;
	q.page = page_new();
	if ((e = tbl_streams_get(tx, stream, &r)) == ERR_OK &&
	    (e = tbl_event_ids_get(tx, r.id, &ev->id, &number)) == ERR_OK &&
	    (e = read_event(&q, r.id, number, &ours)) == ERR_OK)
		e = output_check_ours(tx, stream, &ours, is);
	else if (e == ERR_NO_STREAM || e == ERR_NO_EVENT)
		e = check_stamp(&q, is);
	page_free(&q.page);
	return e;
}

/* Print the stream that has the projection's definition; false if none has. */
static bool
ask_for_stream(struct ctl_http *http, const struct stamp *s, struct buf *stream)
{
	const struct lookup peer = {.http = http};
	struct stream_lookup q = {
	    .stream = slice_str(REGISTRY), .from = s->id, .count = 1};
	struct event_page page = {0};

	buf_add_str(stream, PROJECTION_OUTPUT);
	if (s->name.n > 0)
		json_unescape(stream, s->name);
	else if (lookup_stream(&peer, &q, &page) == ERR_OK && page.n > 0 &&
		 page.events[0].line.event.number == s->id)
		buf_add_slice(stream, page.events[0].line.event.data);
	event_page_fini(&page);
	buf_add_char(stream, '\0');
	return stream->n > sizeof(PROJECTION_OUTPUT);
}

bool
output_ask_peer(struct ctl_http *http, json_t *answers, const struct event *ev)
{
	struct buf stream = {.limit = STREAM_MAX_NAME};
	json_t *definition;
	struct stamp s;
	char *key;

	if (!read_stamp(ev, &s) || s.name.n > STREAM_MAX_NAME)
		return false;
	key = xasprintf("%" PRId64 "%.*s", s.id, (int)s.name.n, s.name.p);
	if (json_object_get(answers, key) == NULL &&
	    json_object_size(answers) < MAX_ANSWERS) {
		definition =
		    ask_for_stream(http, &s, &stream) && !buf_failed(&stream)
			? remote_newest(http, stream.p)
			: NULL;
		json_object_set_new_nocheck(answers, key,
		    definition != NULL ? definition : json_null());
	}
	definition = json_object_get(answers, key);
	buf_fini(&stream);
	free(key);
	return can_write(projection_text(definition, "query"), ev);
}
