#include "config.h"

#include "fcgi/http/formats/entry.h"
#include "fcgi/http/formats/json_out.h"
#include "lib/json/json.h"
#include "store/events/field_erasure.h"

/* Bytes that are JSON stand as they are, others as a string. */
static void
print_value(struct json_out *o, struct slice s, bool is_json)
{
	if (is_json)
		buf_add_slice(o->buf, s);
	else
		json_out_string(o, s);
}

void
entry_json_data(struct json_out *o, const struct event *ev)
{
	print_value(o, ev->data, event_data_is_json(ev));
}

static void
print_id(struct json_out *o, const char *name, const struct guid *id)
{
	char text[GUID_TEXT_LEN + 1];

	guid_print(text, id);
	json_out_plain_member(o, name, slice(text, GUID_TEXT_LEN));
}

/* Unlike the metadata, a client that appends cannot forge this. */
static void
print_redacted(struct json_out *o, const struct entry *e, bool even_false)
{
	const struct event *ev = entry_subject(e);
	const bool is_erased = (ev->flags & EVENT_ERASED) != 0;

	if (is_erased || even_false)
		json_out_bool_member(o, "isRedacted", is_erased);
	if (event_has_erased_fields(entry_subject_stream(e), ev))
		json_out_bool_member(o, "hasErasedFields", true);
}

void
entry_json_content(struct json_out *o, const struct entry *e)
{
	const struct event *ev = entry_subject(e);

	json_out_open(o, '{');
	json_out_string_member(o, "eventStreamId", entry_subject_stream(e));
	json_out_int_member(o, "eventNumber", ev->number);
	json_out_string_member(o, "eventType", ev->type);
	print_id(o, "eventId", &ev->id);
	json_out_name(o, "data");
	print_value(o, ev->data, event_data_is_json(ev));
	json_out_name(o, "metadata");
	print_value(o, ev->metadata, event_metadata_is_json(ev));
	print_redacted(o, e, false);
	json_out_close(o, '}');
}

static bool
is_json_object(struct slice s)
{
	struct json_value v;

	return json_parse(&v, s, NULL) && v.kind == JSON_KIND_OBJECT;
}

/*
 * What the member isJson says.  With embed=tryharder, the text of an object
 * also counts as JSON if it was not sent as JSON; and so does empty data, since
 * the reference has it so.
 */
static bool
shows_as_json(const struct event *ev, enum embed embed)
{
	if (event_is_json(ev))
		return true;
	return embed == EMBED_TRYHARDER &&
	       (ev->data.n == 0 || is_json_object(ev->data));
}

/* Text in a string, re-indented first where that is asked for. */
static void
print_text(struct json_out *o, const char *name, struct slice text, bool pretty)
{
	struct buf indented = {.limit = o->buf->limit};

	if (pretty && is_json_object(text)) {
		json_indent(&indented, text);
		text = buf_slice(&indented);
	}
	json_out_string_member(o, name, text);
	buf_fini_part(&indented, o->buf);
}

static void
print_texts(struct json_out *o, const struct entry *e, enum embed embed)
{
	const struct event *ev = entry_subject(e);
	bool with_text = embed >= EMBED_BODY, pretty = embed >= EMBED_PRETTY;

	if (with_text && (event_is_json(ev) || embed == EMBED_TRYHARDER))
		print_text(o, "data", ev->data, pretty);
	else
		json_out_absent_member(o, "data");
	if (with_text && ev->metadata.n > 0)
		print_text(o, "metaData", ev->metadata, pretty);
	else
		json_out_absent_member(o, "metaData");
	if (with_text && e->link == LINK_RESOLVED)
		print_text(o, "linkMetaData", e->event.metadata, pretty);
	else
		json_out_absent_member(o, "linkMetaData");
}

static void
print_rich(struct json_out *o, const struct entry *e, enum embed embed)
{
	const struct event *ev = entry_subject(e);
	bool with_text = embed >= EMBED_BODY, is_link = e->link != LINK_NONE;

	print_id(o, "eventId", &ev->id);
	json_out_string_member(o, "eventType", ev->type);
	json_out_int_member(o, "eventNumber", ev->number);
	print_texts(o, e, embed);
	json_out_string_member(o, "streamId", entry_subject_stream(e));
	json_out_bool_member(o, "isJson", shows_as_json(ev, embed));
	json_out_bool_member(o, "isMetaData", with_text && ev->metadata.n > 0);
	json_out_bool_member(o, "isLinkMetaData",
	    with_text && is_link && e->event.metadata.n > 0);
	print_redacted(o, e, o->has_nulls);
	json_out_int_member(o, "positionEventNumber", e->event.number);
	json_out_string_member(o, "positionStreamId", e->stream);
}

/* An entry while it is printed, or made into a template. */
struct printer {
	struct json_out *out;
	const struct entry *entry;
	const struct entry_style *style;
	struct slice stream; /* of the event that it is titled by */
	const struct entry_parts *parts;
	struct template *template; /* NULL: the parts are printed */
};

static void
print_part(struct printer *p, enum entry_part part)
{
	if (p->template != NULL)
		template_cut(p->template, part);
	else
		entry_add_part(p->out->buf, p->parts, part, json_escape);
}

static void
print_title(struct printer *p)
{
	json_out_name(p->out, "title");
	buf_add_char(p->out->buf, '"');
	print_part(p, ENTRY_NUMBER);
	buf_add_char(p->out->buf, '@');
	json_escape(p->out->buf, p->stream);
	buf_add_char(p->out->buf, '"');
}

static void
print_author(struct json_out *o)
{
	json_out_open_member(o, "author", '{');
	json_out_string_member(o, "name", slice_str("EventStore"));
	json_out_close(o, '}');
}

static void
print_part_member(struct printer *p, const char *name, enum entry_part part)
{
	json_out_name(p->out, name);
	buf_add_char(p->out->buf, '"');
	print_part(p, part);
	buf_add_char(p->out->buf, '"');
}

static void
print_url(struct printer *p, const char *name)
{
	json_out_name(p->out, name);
	buf_add_char(p->out->buf, '"');
	entry_add_url(p->out->buf, p->stream, p->style);
	print_part(p, ENTRY_NUMBER);
	buf_add_char(p->out->buf, '"');
}

/* By which a consumer answers for a message. */
static void
print_answer_url(struct printer *p, const char *relation)
{
	struct buf *b = p->out->buf;

	json_out_name(p->out, "uri");
	buf_add_char(b, '"');
	buf_add_slice(b, p->style->group);
	buf_add_char(b, '/');
	buf_add_str(b, relation);
	buf_add_char(b, '/');
	print_part(p, ENTRY_ANSWER);
	buf_add_char(b, '"');
}

static void
print_links(struct printer *p)
{
	static const char *const relations[] = {
	    "edit", "alternate", "ack", "nack"};
	struct json_out *o = p->out;
	size_t i, n = p->style->group.n > 0 ? 4 : 2;

	json_out_open_member(o, "links", '[');
	for (i = 0; i < n; i++) {
		json_out_open_item(o, '{');
		if (i < 2)
			print_url(p, "uri");
		else
			print_answer_url(p, relations[i]);
		json_out_string_member(o, "relation", slice_str(relations[i]));
		json_out_absent_member(o, "type");
		json_out_close(o, '}');
	}
	json_out_close(o, ']');
}

static void
print_plain(struct printer *p)
{
	print_title(p);
	print_url(p, "id");
	print_part_member(p, "updated", ENTRY_UPDATED);
	print_author(p->out);
	print_part_member(p, "summary", ENTRY_SUMMARY);
	if (p->out->has_nulls && p->style->group.n > 0)
		json_out_int_member(p->out, "retryCount", p->entry->retries);
	else
		json_out_absent_member(p->out, "retryCount");
	if (entry_has_content(p->entry, p->style)) {
		json_out_name(p->out, "content");
		entry_json_content(p->out, p->entry);
	} else {
		json_out_absent_member(p->out, "content");
	}
	print_links(p);
}

static bool
is_rich(const struct entry *e, const struct entry_style *style)
{
	return style->embed >= EMBED_RICH && e->link != LINK_BROKEN;
}

static void
print_entry(struct printer *p)
{
	json_out_open(p->out, '{');
	if (is_rich(p->entry, p->style))
		print_rich(p->out, p->entry, p->style->embed);
	print_plain(p);
	json_out_close(p->out, '}');
}

static void
make_template(struct template *m, const struct printer *like)
{
	struct json_out out = {.buf = &m->text,
	    .depth = like->out->depth,
	    .has_nulls = like->out->has_nulls};
	struct printer p = *like;

	p.out = &out;
	p.template = m;
	print_entry(&p);
}

void
entry_json_print(struct json_out *o, const struct entry *e,
    const struct entry_style *style, struct template *m)
{
	struct entry_parts parts;
	struct printer p = {.out = o,
	    .entry = e,
	    .style = style,
	    .stream = entry_place(e).stream,
	    .parts = &parts};

	entry_parts_print(&parts, e);
	if (m == NULL || is_rich(e, style) || entry_has_content(e, style) ||
	    (o->has_nulls && style->group.n > 0 && e->retries > 0) ||
	    !template_suits(m, p.stream)) {
		print_entry(&p);
		return;
	}
	if (m->ncuts == 0)
		make_template(m, &p);
	template_fill(m, o->buf, &parts, json_escape);
	o->has_item = true;
}
