#include "config.h"

#include <nettle/base64.h>
#include <stdio.h>
#include <string.h>

#include "lib/array_size.h"
#include "lib/clock.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "lib/json/syntax_error.h"
#include "lib/logging/log.h"
#include "store/events/field_erasure.h"
#include "store/events/link_format.h"
#include "store/events/name.h"
#include "store/maintenance/export/event_line.h"
#include "store/write/erasure.h"

#define HEAD_BYTES 1024 /* names, quotes and numbers of a line */

/* A byte that is escaped becomes at most six. */
size_t
event_line_bound(size_t n)
{
	return 6 * (STREAM_MAX_META_NAME + EVENT_MAX_TYPE + n) + HEAD_BYTES;
}

/*
 * Whether JSON has as many levels as the parser allows.  It could not be read
 * as part of a line, which adds a level.
 */
static bool
is_too_deep(struct slice json)
{
	size_t i, depth = 0;
	bool in_string = false;

	for (i = 0; i < json.n && depth < JSON_DEPTH_MAX; i++) {
		char c = json.p[i];

		if (in_string && c == '\\')
			i++;
		else if (c == '"')
			in_string = !in_string;
		else if (!in_string && (c == '[' || c == '{'))
			depth++;
		else if (!in_string && (c == ']' || c == '}'))
			depth--;
	}
	return depth == JSON_DEPTH_MAX;
}

/* Whether they can stand in the line: JSON on one line, no blanks around it. */
static bool
stands_as_it_is(struct slice bytes)
{
	struct json_value v;

	return memchr(bytes.p, '\n', bytes.n) == NULL &&
	       memchr(bytes.p, '\r', bytes.n) == NULL &&
	       json_parse(&v, bytes, NULL) && v.text.n == bytes.n &&
	       !is_too_deep(bytes);
}

static void
print_base64(struct buf *b, struct slice bytes)
{
	size_t n = BASE64_ENCODE_RAW_LENGTH(bytes.n);

	buf_add_char(b, '"');
	if (buf_reserve(b, n)) {
		base64_encode_raw(
		    b->p + b->n, bytes.n, (const uint8_t *)bytes.p);
		b->n += n;
	}
	buf_add_char(b, '"');
}

/* Bytes that are UTF-8 stand in a member with this end of its name. */
static void
print_string(
    struct buf *b, const char *name, const char *end, struct slice bytes)
{
	bool is_text = json_utf8_valid(bytes);

	buf_printf(b, ",\"%s%s\":", name, is_text ? end : "Base64");
	(is_text ? json_quote : print_base64)(b, bytes);
}

/* Print data or metadata. */
static void
print_bytes(struct buf *b, const char *name, struct slice bytes)
{
	if (bytes.n == 0)
		return;
	if (stands_as_it_is(bytes)) {
		buf_printf(b, ",\"%s\":", name);
		buf_add_slice(b, bytes);
	} else {
		print_string(b, name, "Text", bytes);
	}
}

static void
print_event(struct buf *b, const struct event_line *l)
{
	const struct event *ev = &l->event;
	char text[CLOCK_TEXT_SIZE], id[GUID_TEXT_LEN + 1];

	guid_print(id, &ev->id);
	clock_print_whole(text, ev->created);
	buf_add_str(b, ",\"number\":");
	buf_add_int(b, ev->number);
	buf_printf(b, ",\"id\":\"%s\"", id);
	print_string(b, "type", "", ev->type);
	buf_printf(b, ",\"created\":\"%s\",\"position\":", text);
	buf_add_int(b, (int64_t)ev->position);
	buf_printf(b, ",\"dataIsJson\":%s,\"metadataIsJson\":%s",
	    (ev->flags & EVENT_DATA_IS_JSON) != 0 ? "true" : "false",
	    (ev->flags & EVENT_METADATA_IS_JSON) != 0 ? "true" : "false");
	if ((ev->flags & EVENT_SENT_AS) != 0)
		buf_printf(b, ",\"sentAsJson\":%s",
		    event_content_type_is_json(ev) ? "true" : "false");
	if ((ev->flags & EVENT_LINK_COUNTS) != 0)
		buf_add_str(b, ",\"inCategory\":true");
	if (event_has_erased_fields(l->stream, ev))
		buf_add_str(b, ",\"hasErasedFields\":true");
	else if ((ev->flags & EVENT_IGNORED) != 0)
		buf_add_str(b, ",\"ignored\":true");
	if ((ev->flags & EVENT_ERASED) != 0)
		buf_add_str(b, ",\"erased\":true");
	if (l->is_lost || (ev->flags & EVENT_LOST) != 0)
		buf_add_str(b, ",\"lost\":true");
	print_bytes(b, "metadata", ev->metadata);
	print_bytes(b, "data", ev->data);
}

void
event_line_print(struct buf *b, const struct event_line *l)
{
	buf_add_str(b, "{\"stream\":");
	json_quote(b, l->stream);
	if (l->is_next) {
		buf_add_str(b, ",\"nextNumber\":");
		buf_add_int(b, l->event.number);
	} else {
		print_event(b, l);
	}
	buf_add_str(b, "}\n");
}

struct reading;

/* What a line may say, and where that goes in a struct event_line. */
struct member {
	const char *name;
	unsigned int seen;
	bool (*read)(struct reading *, void *out);
	size_t place;
	unsigned int flag; /* of the event */
	const char *must;  /* what is wrong if it cannot be read */
};

/* A line that is being read. */
struct reading {
	struct event_line *line;
	const struct member *member;
	struct buf *memory; /* has room for all that the line says */
	struct json_value value;
	unsigned int seen;    /* a bit for each thing below */
	unsigned int is_json; /* the flags that the line gives */
};

enum {
	SEEN_STREAM = 1,
	SEEN_NUMBER = 2,
	SEEN_ID = 4,
	SEEN_TYPE = 8,
	SEEN_CREATED = 16,
	SEEN_POSITION = 32,
	SEEN_DATA_FLAG = 64,
	SEEN_METADATA_FLAG = 128,
	SEEN_METADATA = 256,
	SEEN_DATA = 512,
	SEEN_NEXT = 1024,
	SEEN_IN_CATEGORY = 2048,
	SEEN_SENT_AS = 4096,
	SEEN_IGNORED = 8192,
	SEEN_ERASED = 16384,
	SEEN_LOST = 32768,
	SEEN_FIELDS_ERASED = 65536
};

#define NEEDED         (SEEN_STREAM | SEEN_NUMBER | SEEN_ID | SEEN_TYPE)
#define NEEDED_OF_NEXT (SEEN_STREAM | SEEN_NEXT)

static bool
read_text(struct reading *r, void *out)
{
	if (r->value.kind != JSON_KIND_STRING)
		return false;
	*(struct slice *)out = json_keep(r->memory, r->value.text);
	return true;
}

static bool
read_base64(struct reading *r, void *out)
{
	struct base64_decode_ctx ctx;
	struct slice text;
	uint8_t *to;
	size_t n;

	if (!read_text(r, &text))
		return false;
	to = (uint8_t *)r->memory->p + r->memory->n;
	n = r->memory->size - r->memory->n;
	base64_decode_init(&ctx);
	if (!base64_decode_update(&ctx, &n, to, text.n, text.p) ||
	    !base64_decode_final(&ctx))
		return false;
	*(struct slice *)out = slice(to, n);
	r->memory->n += n;
	return true;
}

/* A value that stands in the line as it is. */
static bool
read_value(struct reading *r, void *out)
{
	*(struct slice *)out = r->value.text;
	r->is_json |= r->member->flag;
	return true;
}

static bool
read_number(struct reading *r, void *out)
{
	return r->value.text.p[0] != '-' && json_int(r->value.text, out);
}

static bool
read_flag(struct reading *r, void *out)
{
	if (r->value.kind != JSON_KIND_BOOL)
		return false;
	if (r->value.text.p[0] == 't')
		*(unsigned int *)out |= r->member->flag;
	return true;
}

static bool
read_sent_as(struct reading *r, void *out)
{
	*(unsigned int *)out |= r->value.text.p[0] == 't' ? EVENT_SENT_AS_JSON
							  : EVENT_SENT_AS_BYTES;
	return r->value.kind == JSON_KIND_BOOL;
}

static bool
read_stream(struct reading *r, void *out)
{
	const char *why;

	return read_text(r, out) && name_check(*(struct slice *)out, &why);
}

static bool
read_next(struct reading *r, void *out)
{
	r->line->is_next = true;
	return read_number(r, out) && *(int64_t *)out > 0 &&
	       *(int64_t *)out < EVENT_NUMBER_TOMB;
}

static bool
read_id(struct reading *r, void *out)
{
	struct slice text;

	return read_text(r, &text) && text.n == GUID_TEXT_LEN &&
	       guid_parse(out, text);
}

static bool
read_type(struct reading *r, void *out)
{
	return read_text(r, out) && ((struct slice *)out)->n <= EVENT_MAX_TYPE;
}

static bool
read_type_base64(struct reading *r, void *out)
{
	return read_base64(r, out) &&
	       ((struct slice *)out)->n <= EVENT_MAX_TYPE;
}

static bool
read_time(struct reading *r, void *out)
{
	struct slice text;

	return read_text(r, &text) && clock_parse(out, text);
}

/* Whether it still leads to an event is found when it is written. */
static bool
read_in_category(struct reading *r, void *out)
{
	*(bool *)out = r->value.text.p[0] != 't';
	return r->value.kind == JSON_KIND_BOOL;
}

static bool
read_bool(struct reading *r, void *out)
{
	*(bool *)out = r->value.text.p[0] == 't';
	return r->value.kind == JSON_KIND_BOOL;
}

#define PLACE(member) offsetof(struct event_line, member)

static const struct member members[] = {
    {"stream", SEEN_STREAM, read_stream, PLACE(stream), 0,
	"\"stream\" must be a stream name: 1 to 1000 bytes, no control "
	"characters"},
    {"number", SEEN_NUMBER, read_number, PLACE(event.number), 0,
	"\"number\" must be an integer, 0 or greater"},
    {"nextNumber", SEEN_NEXT, read_next, PLACE(event.number), 0,
	"\"nextNumber\" must be an integer, 1 or greater"},
    {"id", SEEN_ID, read_id, PLACE(event.id), 0,
	"\"id\" must be a UUID with hyphens"},
    {"type", SEEN_TYPE, read_type, PLACE(event.type), 0,
	"\"type\" must be a string of at most 1000 bytes"},
    {"typeBase64", SEEN_TYPE, read_type_base64, PLACE(event.type), 0,
	"\"typeBase64\" must be Base64 of at most 1000 bytes"},
    {"created", SEEN_CREATED, read_time, PLACE(event.created), 0,
	"\"created\" must be a timestamp with a time zone, such as "
	"2026-01-31T08:00:00Z or 2026-01-31T09:00:00.5+01:00"},
    {"position", SEEN_POSITION, read_number, PLACE(event.position), 0,
	"\"position\" must be an integer, 0 or greater"},
    {"dataIsJson", SEEN_DATA_FLAG, read_flag, PLACE(event.flags),
	EVENT_DATA_IS_JSON, "\"dataIsJson\" must be true or false"},
    {"metadataIsJson", SEEN_METADATA_FLAG, read_flag, PLACE(event.flags),
	EVENT_METADATA_IS_JSON, "\"metadataIsJson\" must be true or false"},
    {"sentAsJson", SEEN_SENT_AS, read_sent_as, PLACE(event.flags), 0,
	"\"sentAsJson\" must be true or false"},
    {"inCategory", SEEN_IN_CATEGORY, read_in_category, PLACE(is_apart), 0,
	"\"inCategory\" must be true or false"},
    {"ignored", SEEN_IGNORED, read_flag, PLACE(event.flags), EVENT_IGNORED,
	"\"ignored\" must be true or false"},
    {"erased", SEEN_ERASED, read_flag, PLACE(event.flags), EVENT_ERASED,
	"\"erased\" must be true or false"},
    {"hasErasedFields", SEEN_FIELDS_ERASED, read_flag, PLACE(event.flags),
	EVENT_FIELDS_ERASED, "\"hasErasedFields\" must be true or false"},
    {"lost", SEEN_LOST, read_bool, PLACE(is_lost), 0,
	"\"lost\" must be true or false"},
    {"metadata", SEEN_METADATA, read_value, PLACE(event.metadata),
	EVENT_METADATA_IS_JSON, ""},
    {"metadataText", SEEN_METADATA, read_text, PLACE(event.metadata), 0,
	"\"metadataText\" must be a string"},
    {"metadataBase64", SEEN_METADATA, read_base64, PLACE(event.metadata), 0,
	"\"metadataBase64\" must be Base64"},
    {"data", SEEN_DATA, read_value, PLACE(event.data), EVENT_DATA_IS_JSON, ""},
    {"dataText", SEEN_DATA, read_text, PLACE(event.data), 0,
	"\"dataText\" must be a string"},
    {"dataBase64", SEEN_DATA, read_base64, PLACE(event.data), 0,
	"\"dataBase64\" must be Base64"},
};

static const struct member *
find_member(struct slice name)
{
	size_t i;

	for (i = 0; i < ARRAY_SIZE(members); i++)
		if (slice_is(name, members[i].name))
			return &members[i];
	return NULL;
}

/* Say what is wrong; false. */
#define REFUSE(f, ...) \
	(snprintf((f)->why, sizeof((f)->why), __VA_ARGS__), false)

static bool
refuse_json(struct event_line_fault *f, struct slice line,
    const struct json_fault *fault)
{
	f->at = fault->at;
	if (fault->at == line.n)
		return REFUSE(f, "the line ends in the middle of an event; "
				 "each event must be on one line");
	return REFUSE(f, "%s", json_syntax_error(line, fault));
}

static bool
refuse_name(struct event_line_fault *f, struct slice name)
{
	char quoted[LOG_QUOTE_SIZE];

	return REFUSE(f,
	    "unknown member %s; an event has stream, number, id, type, "
	    "created, dataIsJson, metadataIsJson, metadata and data",
	    log_quote(quoted, name));
}

static bool
refuse_missing(struct event_line_fault *f, unsigned int missing)
{
	char names[100] = "";
	size_t i, n = 0;

	for (i = 0; i < ARRAY_SIZE(members); i++) {
		if ((members[i].seen & missing) == 0)
			continue;
		missing &= ~members[i].seen;
		n += (size_t)snprintf(names + n, sizeof(names) - n, "%s\"%s\"",
		    n == 0 ? "" : ", ", members[i].name);
	}
	return REFUSE(f, "the event is missing %s", names);
}

static bool
read_members(struct reading *r, struct json_value object, const char *line,
    struct event_line_fault *f)
{
	const struct member *m;
	struct json_iter it;
	struct slice name;

	json_iter_init(&it, object);
	while (json_iter_member(&it, &name, &r->value)) {
		f->at = (size_t)(name.p - 1 - line);
		if ((m = find_member(name)) == NULL)
			return refuse_name(f, name);
		if ((r->seen & m->seen) != 0)
			return REFUSE(f,
			    "\"%s\" duplicates an earlier member of the line",
			    m->name);
		f->at = (size_t)(r->value.text.p - line);
		r->member = m;
		if (!m->read(r, (char *)r->line + m->place))
			return REFUSE(f, "%s", m->must);
		r->seen |= m->seen;
	}
	f->at = 0;
	return true;
}

/* Whether data or metadata counts as JSON if the line does not say so. */
static void
set_flag(struct reading *r, struct slice *part, unsigned int flag)
{
	bool is_value = (r->is_json & flag) != 0;

	if (is_value && slice_is(*part, "null"))
		*part = slice("", 0);
	else if (is_value || json_is_container(*part))
		r->line->event.flags |= flag;
}

/* Data behind the flag could never be erased. */
static bool
is_blank(const struct event_line *l)
{
	struct event blank = l->event;

	erasure_blank(l->stream, &blank);
	return erasure_is_allowed(l->stream, l->event.number) &&
	       blank.data.n == l->event.data.n &&
	       slice_eq(blank.metadata, l->event.metadata);
}

static bool
complete_line(struct reading *r, struct event_line_fault *f)
{
	struct event *ev = &r->line->event;

	if (r->line->is_next)
		return r->seen == NEEDED_OF_NEXT ||
		       REFUSE(f, "a line with \"nextNumber\" must have "
				 "\"stream\" and no other members");
	if ((r->seen & NEEDED) != NEEDED)
		return refuse_missing(f, NEEDED & ~r->seen);
	if ((ev->flags & EVENT_ERASED) != 0 && !is_blank(r->line))
		return REFUSE(f,
		    "an erased event must be in an ordinary stream, with no "
		    "data and the metadata " ERASURE_METADATA);
	if ((r->seen & SEEN_FIELDS_ERASED) != 0 &&
	    (ev->flags & EVENT_FIELDS_ERASED) != 0 &&
	    !event_has_erased_fields(r->line->stream, ev))
		return REFUSE(f, "an event with erased fields must be in an "
				 "ordinary stream");
	if (r->line->is_lost)
		ev->flags |= EVENT_LOST;
	if ((r->seen & SEEN_DATA_FLAG) == 0)
		set_flag(r, &ev->data, EVENT_DATA_IS_JSON);
	if ((r->seen & SEEN_METADATA_FLAG) == 0)
		set_flag(r, &ev->metadata, EVENT_METADATA_IS_JSON);
	r->line->has_position = (r->seen & SEEN_POSITION) != 0;
	if ((r->seen & (SEEN_POSITION | SEEN_IN_CATEGORY)) == SEEN_POSITION)
		r->line->is_apart = true;
	return true;
}

bool
event_line_parse(struct event_line *l, struct slice line, struct buf *memory,
    struct event_line_fault *f)
{
	struct reading r = {.line = l, .memory = memory};
	struct json_fault fault;
	struct json_value v;

	*l = (struct event_line){.event.created = l->event.created};
	if (!json_parse(&v, line, &fault))
		return refuse_json(f, line, &fault);
	f->at = 0;
	if (v.kind != JSON_KIND_OBJECT)
		return REFUSE(
		    f, "each line must be one event, as a JSON object");
	/*
	 * Slices will point into this memory, so it must not move.  Twice the
	 * line is enough: no value is longer than its text, and Base64 needs
	 * room for its text as well.
	 */
	buf_reset(memory);
	if (!buf_reserve(memory, 2 * line.n))
		return REFUSE(f, "out of memory");
	return read_members(&r, v, line.p, f) && complete_line(&r, f);
}

enum err
event_line_each(struct slice lines, event_line_f *each, void *arg)
{
	struct event_line_fault fault;
	struct event_line l = {0};
	struct buf memory = {0};
	enum err e = ERR_OK;

	while (e == ERR_OK && lines.n > 0)
		e = event_line_parse(
			&l, slice_take(&lines, '\n'), &memory, &fault) &&
			    !l.is_next
			? each(arg, &l)
			: ERR_CORRUPT;
	buf_fini(&memory);
	return e;
}

bool
event_line_is_tied_to_store(struct slice stream, const struct event *ev)
{
	struct json_value metadata;
	struct json_fault fault;

	return name_is_system(
		   name_is_meta(stream) ? name_base(stream) : stream) ||
	       slice_is(ev->type, LINK_TYPE) ||
	       (json_parse(&metadata, ev->metadata, &fault) &&
		   metadata.kind == JSON_KIND_OBJECT &&
		   json_member(metadata, "$projection").kind != JSON_KIND_NULL);
}
