#include "config.h"

#include <nettle/base64.h>
#include <stdio.h>
#include <string.h>

#include "fcgi/http/formats/append_body.h"
#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/encoding.h"
#include "lib/json/json.h"
#include "lib/json/line_column.h"
#include "lib/json/string.h"
#include "lib/json/syntax_error.h"

/* The members of one event as they stand in the text. */
struct members {
	struct json_value id, type, data, bytes, metadata, metadata_bytes;
	bool is_json; /* said of data: it is JSON, also if it is a string */
};

void
body_refuse_at(struct new_events *b, const struct line_column *p)
{
	char at[64];
	size_t n = (size_t)snprintf(
	    at, sizeof(at), "Line %zu, column %zu: ", p->line, p->column);
	size_t kept = strnlen(b->why, sizeof(b->why) - n - 1);

	memmove(b->why + n, b->why, kept);
	memcpy(b->why, at, n);
	b->why[n + kept] = '\0';
}

static enum err
refuse_text(struct new_events *b, struct slice text, size_t at, const char *why)
{
	struct line_column p = line_column_of(text, at);

	return new_events_refuse(
	    b, "Line %zu, column %zu: %s.", p.line, p.column, why);
}

static enum err
refuse_json(
    struct new_events *b, struct slice text, const struct json_fault *fault)
{
	return refuse_text(b, text, fault->at, json_syntax_error(text, fault));
}

static struct members
find_members(struct json_value object)
{
	struct members m = {.is_json = false};
	struct json_iter it;
	struct json_value v;
	struct slice name;

	json_iter_init(&it, object);
	while (json_iter_member(&it, &name, &v)) {
		if (json_name_is(name, "eventid"))
			m.id = v;
		else if (json_name_is(name, "eventtype"))
			m.type = v;
		else if (json_name_is(name, "data"))
			m.data = v;
		else if (json_name_is(name, "database64"))
			m.bytes = v;
		else if (json_name_is(name, "metadata"))
			m.metadata = v;
		else if (json_name_is(name, "metadatabase64"))
			m.metadata_bytes = v;
		else if (json_name_is(name, "isjson"))
			m.is_json = slice_is(v.text, "true");
	}
	return m;
}

/* Objects that are events, while they are read. */
struct reading {
	struct new_events *body;
	struct slice text; /* that they are part of */
	struct buf room;   /* has room for all that the strings of one say */
	bool are_lines;    /* where isJson is known: arrays come from others */
};

static enum err
read_id(struct reading *rd, const struct json_value *v, struct slice *id)
{
	if (v->kind == JSON_KIND_NULL)
		return ERR_OK;
	if (v->kind == JSON_KIND_STRING)
		*id = json_keep(&rd->room, v->text);
	return id->n > 0 ? ERR_OK : new_events_refuse_id(rd->body);
}

static enum err
read_type(struct reading *rd, const struct json_value *v, struct slice *type)
{
	if (v->kind == JSON_KIND_STRING)
		*type = json_keep(&rd->room, v->text);
	else if (v->kind != JSON_KIND_NULL)
		return new_events_refuse(rd->body,
		    "The \"eventType\" of event %zu must be a string.",
		    rd->body->n);
	return ERR_OK;
}

/*
 * What data or metadata is: of a string what it says, of null nothing, of any
 * other value its text.
 */
static struct slice
read_payload(struct reading *rd, const struct json_value *v, bool *is_json)
{
	*is_json = v->kind != JSON_KIND_STRING && v->kind != JSON_KIND_NULL;
	if (v->kind == JSON_KIND_STRING)
		return json_keep(&rd->room, v->text);
	return *is_json ? v->text : slice("", 0);
}

enum err
body_read_base64(struct new_events *b, const char *name,
    const struct json_value *v, struct buf *room)
{
	struct base64_decode_ctx ctx;
	struct buf text = {0};
	size_t n = 0;
	char *p;
	bool is;

	if (v->kind == JSON_KIND_STRING)
		json_unescape(&text, v->text);
	p = buf_room(room, BASE64_DECODE_LENGTH(text.n) + 1);
	base64_decode_init(&ctx);
	is = p != NULL && v->kind == JSON_KIND_STRING &&
	     base64_decode_update(&ctx, &n, (uint8_t *)p, text.n, text.p) &&
	     base64_decode_final(&ctx);
	if (is)
		buf_end(room, p + n);
	buf_fini_part(&text, room);
	return is || buf_failed(room)
		   ? ERR_OK
		   : new_events_refuse(b,
			 "The \"%s\" of event %zu is not Base64.", name, b->n);
}

/* What stands there as bytes, in place of data or metadata. */
static enum err
read_bytes(struct reading *rd, const char *name, const struct json_value *v,
    struct slice *bytes)
{
	size_t at = rd->room.n;
	enum err e = body_read_base64(rd->body, name, v, &rd->room);

	*bytes = slice_from(buf_slice(&rd->room), at);
	return e;
}

/*
 * Whether bytes beside a value are its exact text, which a line cannot have if
 * there are line breaks in it.
 */
static bool
is_text_of(struct slice bytes, const struct json_value *v, bool is_json)
{
	struct json_value parsed;

	return (is_json || (v->kind != JSON_KIND_STRING &&
			       v->kind != JSON_KIND_NULL)) &&
	       json_parse(&parsed, bytes, NULL);
}

static enum err
read_data(struct reading *rd, const struct members *m, struct sent_event *ev)
{
	bool is_json;
	enum err e = ERR_OK;

	ev->data = read_payload(rd, &m->data, &is_json);
	if (m->bytes.kind != JSON_KIND_NULL) {
		e = read_bytes(rd, "dataBase64", &m->bytes, &ev->data);
		is_json = is_text_of(ev->data, &m->data, m->is_json);
		ev->is_bytes = !is_json;
	} else if (m->is_json && rd->are_lines &&
		   m->data.kind == JSON_KIND_STRING) {
		ev->data = m->data.text;
		is_json = true;
	}
	ev->flags |= is_json ? EVENT_DATA_IS_JSON : 0;
	return e;
}

static enum err
read_metadata(
    struct reading *rd, const struct members *m, struct sent_event *ev)
{
	bool is_json;
	enum err e = ERR_OK;

	ev->metadata = read_payload(rd, &m->metadata, &is_json);
	if (m->metadata_bytes.kind != JSON_KIND_NULL) {
		e = read_bytes(
		    rd, "metadataBase64", &m->metadata_bytes, &ev->metadata);
		is_json = is_text_of(ev->metadata, &m->metadata, false);
	}
	if (is_json &&
	    (!ev->is_bytes || m->metadata_bytes.kind != JSON_KIND_NULL))
		ev->flags |= EVENT_METADATA_IS_JSON;
	return e;
}

static enum err
add_object(struct reading *rd, struct json_value v)
{
	struct sent_event ev = {0};
	struct members m;
	enum err e;

	if (v.kind != JSON_KIND_OBJECT)
		return new_events_refuse(rd->body,
		    "Event %zu is not an object with eventId, eventType, data "
		    "and metadata.",
		    rd->body->n);
	buf_reset(&rd->room);
	if (!buf_reserve(&rd->room, v.text.n))
		return ERR_NO_MEMORY;
	m = find_members(v);
	if ((e = read_id(rd, &m.id, &ev.id)) != ERR_OK ||
	    (e = read_type(rd, &m.type, &ev.type)) != ERR_OK ||
	    (e = read_data(rd, &m, &ev)) != ERR_OK ||
	    (e = read_metadata(rd, &m, &ev)) != ERR_OK)
		return e;
	return buf_failed(&rd->room) ? ERR_NO_MEMORY
				     : new_events_add(rd->body, &ev);
}

/* When one is refused, where it stands is said, too. */
static enum err
add_value(struct reading *rd, struct json_value v)
{
	enum err e = add_object(rd, v);
	struct line_column at;

	if (e == ERR_INVALID || e == ERR_TOO_LARGE) {
		at = line_column_of(rd->text, (size_t)(v.text.p - rd->text.p));
		body_refuse_at(rd->body, &at);
	}
	return e;
}

enum err
body_parse(struct new_events *b, struct slice *text, struct json_value *v)
{
	struct json_fault fault;

	*text = encoding_skip_bom(*text);
	return json_parse(v, *text, &fault) ? ERR_OK
					    : refuse_json(b, *text, &fault);
}

enum err
body_add_array(struct new_events *b, struct slice text, struct json_value array)
{
	struct reading rd = {.body = b, .text = text};
	struct json_value v;
	struct json_iter it;
	enum err e = ERR_OK;

	json_iter_init(&it, array);
	while (e == ERR_OK && json_iter_next(&it, &v))
		e = add_value(&rd, v);
	buf_fini(&rd.room);
	return e;
}

enum err
body_read_batch(struct new_events *b, struct slice text)
{
	struct json_value array;
	enum err e = body_parse(b, &text, &array);

	if (e == ERR_OK && array.kind != JSON_KIND_ARRAY)
		return new_events_refuse(b,
		    "The body must be an array of events: [{\"eventId\": "
		    "..., \"eventType\": ..., \"data\": ...}].");
	if (e == ERR_OK)
		e = body_add_array(b, text, array);
	if (e == ERR_OK && b->n == 0)
		e = new_events_refuse(b, "The array has no events.");
	return e;
}

static bool
is_blank(struct slice line)
{
	while (line.n > 0 && strchr(" \t\r", line.p[line.n - 1]) != NULL)
		line.n--;
	return line.n == 0;
}

/* An event over several lines, or several on one. */
static const char *
line_cause(struct slice line, const struct json_fault *fault)
{
	if (encoding_of(line) == ENCODING_UTF8 && fault->at >= line.n)
		return "the line ends in the middle of an event; each event "
		       "must be on a single line";
	if (fault->want == JSON_WANT_END &&
	    strchr(",]}", line.p[fault->at]) == NULL)
		return "unexpected text after the event; each event must be on "
		       "its own line, ending with LF";
	return json_syntax_error(line, fault);
}

static enum err
add_line(struct reading *rd, struct slice line)
{
	struct json_fault fault;
	struct json_value v;

	if (is_blank(line))
		return ERR_OK;
	if (json_parse(&v, line, &fault))
		return add_value(rd, v);
	return refuse_text(rd->body, rd->text,
	    (size_t)(line.p - rd->text.p) + fault.at, line_cause(line, &fault));
}

enum err
body_read_lines(struct new_events *b, struct slice text)
{
	struct slice rest = encoding_skip_bom(text);
	struct reading rd = {.body = b, .text = rest, .are_lines = true};
	enum err e = ERR_OK;

	while (e == ERR_OK && rest.n > 0)
		e = add_line(&rd, slice_take(&rest, '\n'));
	if (e == ERR_OK && b->n == 0)
		e = new_events_refuse(b, "The body contains no events.");
	buf_fini(&rd.room);
	return e;
}

/* The type of a single event comes in a header. */
static enum err
check_header(struct new_events *b, struct slice type)
{
	if (type.n == 0)
		return new_events_refuse_as(b, "Empty eventType provided.",
		    "The ES-EventType header must name the event's type.");
	if (type.n > EVENT_MAX_TYPE)
		return new_events_refuse_as(b,
		    "ES-EventType header in wrong format.",
		    "It can be at most %d bytes long.", EVENT_MAX_TYPE);
	if (!json_utf8_valid(type))
		return new_events_refuse_as(b,
		    "ES-EventType header in wrong format.",
		    "It must be UTF-8.");
	return ERR_OK;
}

static enum err
check_data(
    struct new_events *b, const struct body_single *single, struct event *ev)
{
	struct json_fault fault;
	struct json_value v;
	const char *why;
	size_t at;

	if (single->json || single->xml)
		ev->data = encoding_skip_bom(ev->data);
	if (ev->data.n > b->max_event_bytes)
		return new_events_too_large(b);
	if (single->json && !json_parse(&v, ev->data, &fault))
		return refuse_json(b, ev->data, &fault);
	if (single->xml && (why = encoding_error(ev->data, &at)) != NULL)
		return refuse_text(b, ev->data, at, why);
	if (single->json)
		ev->flags = EVENT_DATA_IS_JSON;
	return ERR_OK;
}

enum err
body_read_single(
    struct new_events *b, const struct body_single *single, struct slice text)
{
	struct event ev = {
	    .id = single->id, .type = single->type, .data = text};
	enum err e;

	if ((e = check_header(b, single->type)) != ERR_OK ||
	    (e = check_data(b, single, &ev)) != ERR_OK)
		return e;
	b->events = xcalloc(1, sizeof(*b->events));
	b->size = 1;
	if ((e = new_event_init(&b->events[0], &ev)) == ERR_OK)
		b->n = 1;
	return e;
}
