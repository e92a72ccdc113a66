#include "config.h"

#include "fcgi/http/formats/json_line.h"
#include "fcgi/http/formats/json_out.h"
#include "lib/clock.h"
#include "lib/encoding.h"
#include "lib/json/json.h"
#include "store/events/field_erasure.h"
#include "store/events/page.h"
#include "store/events/tag.h"

static void
print_text(struct buf *b, const char *name, struct slice text)
{
	buf_add_str(b, name);
	json_quote(b, text);
}

static void
print_int(struct buf *b, const char *name, int64_t n)
{
	buf_add_str(b, name);
	buf_add_int(b, n);
}

/* A JSON string cannot contain a control character. */
static void
print_json(struct buf *b, struct slice json)
{
	char *p = buf_room(b, json.n);
	size_t i;

	if (p == NULL)
		return;
	for (i = 0; i < json.n; i++)
		p[i] = json.p[i] == '\n' || json.p[i] == '\r' ? ' ' : json.p[i];
	buf_end(b, p + json.n);
}

static void
print_bytes(struct buf *b, const char *name, struct slice bytes)
{
	buf_printf(b, ",\"%sBase64\":", name);
	json_out_base64(b, bytes);
}

/* Printed verbatim, it would look like text or like nothing. */
static bool
is_string_or_null(struct slice json)
{
	size_t i = 0;

	while (i < json.n && strchr(" \t\r\n", json.p[i]) != NULL)
		i++;
	return i < json.n && (json.p[i] == '"' || json.p[i] == 'n');
}

/* Whether appending the line would store other bytes, or text as JSON. */
static bool
is_lossy(struct slice s, bool is_json)
{
	if (!is_json)
		return encoding_skip_bom(s).n < s.n || json_is_container(s);
	return is_string_or_null(s) || memchr(s.p, '\n', s.n) != NULL ||
	       memchr(s.p, '\r', s.n) != NULL;
}

/* Data or metadata. */
struct part {
	const char *name;
	struct slice text;
	bool is_json;
	bool is_exact;   /* its bytes can be recovered from the line */
	bool with_bytes; /* they are printed in any case */
};

/* Whether an append of the line will treat it as bytes. */
static bool
print_part(struct buf *b, const struct part *p)
{
	bool with_bytes = p->with_bytes;

	if (!p->is_json && !json_utf8_valid(p->text)) {
		print_bytes(b, p->name, p->text);
		return true;
	}
	buf_printf(b, ",\"%s\":", p->name);
	if (p->is_json)
		print_json(b, p->text);
	else
		json_quote(b, p->text);
	if (p->is_exact && p->text.n > 0)
		with_bytes = with_bytes || is_lossy(p->text, p->is_json);
	if (with_bytes)
		print_bytes(b, p->name, p->text);
	return with_bytes && !p->is_json;
}

/* The stored link event that led to the event. */
static void
print_link(struct buf *b, const struct entry *e)
{
	struct part metadata = {.name = "metadata",
	    .text = e->via.metadata,
	    .is_json = json_is_container(e->via.metadata) ||
		       event_metadata_is_json(&e->via)};
	char updated[CLOCK_TEXT_SIZE];

	clock_print(updated, e->via.created);
	print_text(b, ",\"link\":{\"streamId\":", e->via_stream);
	print_int(b, ",\"eventNumber\":", e->via.number);
	print_int(b, ",\"position\":", (int64_t)e->via.position);
	print_text(b, ",\"updated\":", slice_str(updated));
	if (metadata.text.n == 0)
		buf_add_str(b, ",\"metadata\":null");
	else
		print_part(b, &metadata);
	buf_add_char(b, '}');
}

static void
print_tags(struct buf *b, struct slice list)
{
	struct slice tag;

	buf_add_str(b, ",\"tags\":[");
	while (tag_list_next(&list, &tag)) {
		json_quote(b, tag);
		if (list.n > 0)
			buf_add_char(b, ',');
	}
	buf_add_char(b, ']');
}

/* All but the closing brace. */
static void
print_members(
    struct buf *b, const struct entry *e, int64_t number, bool is_exact)
{
	const struct event *ev = entry_subject(e);
	struct part data = {.name = "data",
	    .text = ev->data,
	    .is_json = event_data_is_json(ev),
	    .is_exact = is_exact};
	struct part metadata = {.name = "metadata",
	    .text = ev->metadata,
	    .is_json = event_metadata_is_json(ev),
	    .is_exact = is_exact};
	char id[GUID_TEXT_LEN + 1], updated[CLOCK_TEXT_SIZE];

	guid_print(id, &ev->id);
	clock_print(updated, ev->created);
	print_text(b, "{\"streamId\":", entry_subject_stream(e));
	print_int(b, ",\"eventNumber\":", ev->number);
	print_int(b, ",\"number\":", number);
	print_int(b, ",\"position\":", (int64_t)ev->position);
	print_text(b, ",\"eventType\":", ev->type);
	print_text(b, ",\"eventId\":", slice_str(id));
	print_text(b, ",\"updated\":", slice_str(updated));
	if ((ev->flags & EVENT_ERASED) != 0)
		buf_add_str(b, ",\"isRedacted\":true");
	if (event_has_erased_fields(entry_subject_stream(e), ev))
		buf_add_str(b, ",\"hasErasedFields\":true");
	if (e->tags.p != NULL)
		print_tags(b, e->tags);
	if (event_content_type_is_json(ev) != data.is_json)
		buf_printf(
		    b, ",\"sentAsJson\":%s", data.is_json ? "false" : "true");
	if (data.is_json && is_string_or_null(data.text))
		buf_add_str(b, ",\"isJson\":true");
	/* Beside bytes, metadata is no JSON unless its bytes are there too. */
	if (print_part(b, &data) && is_exact)
		metadata.with_bytes = metadata.is_json;
	print_part(b, &metadata);
	if (e->link == LINK_RESOLVED && e->via_stream.n > 0)
		print_link(b, e);
}

void
json_line_print(
    struct buf *b, const struct entry *e, int64_t number, bool is_exact)
{
	print_members(b, e, number, is_exact);
	buf_add_char(b, '}');
}

void
json_line_print_message(struct buf *b, const struct entry *e, int64_t number)
{
	char id[GUID_TEXT_LEN + 1];

	guid_print(id, &e->answer);
	print_members(b, e, number, true);
	print_text(b, ",\"messageId\":", slice_str(id));
	if (e->retries > 0)
		print_int(b, ",\"retryCount\":", e->retries);
	if (e->order_key != 0)
		buf_printf(b, ",\"orderKey\":\"%016llx\"",
		    (unsigned long long)e->order_key);
	buf_add_char(b, '}');
}

void
json_line_print_array(struct buf *b, struct page *pg)
{
	const struct entry *e;
	size_t i;

	buf_add_char(b, '[');
	for (i = 0; i < page_count(pg); i++) {
		e = page_entry(pg, i);
		buf_add_str(b, i == 0 ? "\n    " : ",\n    ");
		json_line_print(b, e, (int64_t)e->event.position, true);
	}
	buf_add_str(b, i == 0 ? "]" : "\n  ]");
}
