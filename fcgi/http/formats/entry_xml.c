#include "config.h"

#include "fcgi/http/formats/entry.h"
#include "fcgi/http/formats/xml/out.h"
#include "lib/json/json.h"

#define NO_NAMESPACE " xmlns=\"\""
#define ATOM         "http://www.w3.org/2005/Atom"

/* Where tags are written: with a prefix or without. */
struct tags {
	struct buf *buf;
	const char *open, *close; /* "<atom:" or "<", "</atom:" or "</" */
	const char *attributes;   /* of elements that are not Atom's */
};

/* An element of the event itself, which is in no namespace. */
static void
add_field(const struct tags *t, const char *name, struct slice text)
{
	buf_add_char(t->buf, '<');
	buf_add_str(t->buf, name);
	buf_add_str(t->buf, t->attributes);
	buf_add_char(t->buf, '>');
	xml_out_text(t->buf, text);
	xml_out_tag(t->buf, "</", name);
}

static void
add_value(
    const struct tags *t, const char *name, struct slice part, bool is_json)
{
	if (is_json)
		xml_out_json(t->buf, name, t->attributes, part);
	else
		add_field(t, name, part);
}

static void
add_event(const struct tags *t, const struct entry *e)
{
	const struct event *ev = entry_subject(e);
	char id[GUID_TEXT_LEN + 1];
	struct buf number = {0};

	guid_print(id, &ev->id);
	buf_add_int(&number, ev->number);
	add_field(t, "eventStreamId", entry_subject_stream(e));
	add_field(t, "eventNumber", buf_slice(&number));
	add_field(t, "eventType", ev->type);
	add_field(t, "eventId", slice_str(id));
	add_value(t, "data", ev->data, event_data_is_json(ev));
	add_value(t, "metadata", ev->metadata, event_metadata_is_json(ev));
	buf_fini_part(&number, t->buf);
}

/* An entry while it is printed, or made into a template. */
struct printer {
	struct tags tags;
	const struct entry *entry;
	const struct entry_style *style;
	struct slice stream; /* of the event that it is titled by */
	struct slice url;    /* up to the number */
	const struct entry_parts *parts;
	struct template *template; /* NULL: the parts are printed */
};

static void
add_part(struct printer *p, enum entry_part part)
{
	if (p->template != NULL)
		template_cut(p->template, part);
	else
		entry_add_part(p->tags.buf, p->parts, part, xml_out_text);
}

static void
add_part_element(struct printer *p, const char *name, enum entry_part part)
{
	xml_out_tag(p->tags.buf, p->tags.open, name);
	add_part(p, part);
	xml_out_tag(p->tags.buf, p->tags.close, name);
}

static void
add_url(struct printer *p)
{
	xml_out_text(p->tags.buf, p->url);
	add_part(p, ENTRY_NUMBER);
}

/* With group: by which a consumer answers for a message of it. */
static void
add_link(struct printer *p, const char *relation, struct slice group)
{
	struct buf *b = p->tags.buf;

	buf_add_str(b, p->tags.open);
	buf_add_str(b, "link href=\"");
	if (group.n > 0) {
		xml_out_text(b, group);
		buf_add_char(b, '/');
		buf_add_str(b, relation);
		buf_add_char(b, '/');
		add_part(p, ENTRY_ANSWER);
	} else {
		add_url(p);
	}
	buf_add_str(b, "\" rel=\"");
	buf_add_str(b, relation);
	buf_add_str(b, "\" />");
}

static void
add_author(const struct tags *t)
{
	xml_out_tag(t->buf, t->open, "author");
	xml_out_tag(t->buf, t->open, "name");
	buf_add_str(t->buf, "EventStore");
	xml_out_tag(t->buf, t->close, "name");
	xml_out_tag(t->buf, t->close, "author");
}

static void
add_title(struct printer *p)
{
	xml_out_tag(p->tags.buf, p->tags.open, "title");
	add_part(p, ENTRY_NUMBER);
	buf_add_char(p->tags.buf, '@');
	xml_out_text(p->tags.buf, p->stream);
	xml_out_tag(p->tags.buf, p->tags.close, "title");
}

static void
add_content(const struct tags *t, const struct entry *e)
{
	xml_out_tag(t->buf, t->open, "content type=\"application/xml\"");
	add_event(t, e);
	xml_out_tag(t->buf, t->close, "content");
}

static void
add_entry(struct printer *p)
{
	add_title(p);
	xml_out_tag(p->tags.buf, p->tags.open, "id");
	add_url(p);
	xml_out_tag(p->tags.buf, p->tags.close, "id");
	add_part_element(p, "updated", ENTRY_UPDATED);
	add_author(&p->tags);
	add_part_element(p, "summary", ENTRY_SUMMARY);
	add_link(p, "edit", slice("", 0));
	add_link(p, "alternate", slice("", 0));
	if (p->style->group.n > 0) {
		add_link(p, "ack", p->style->group);
		add_link(p, "nack", p->style->group);
	}
	if (entry_has_content(p->entry, p->style))
		add_content(&p->tags, p->entry);
	xml_out_tag(p->tags.buf, p->tags.close, "entry");
}

static void
print_entry(struct printer *p)
{
	struct buf url = {0};

	entry_add_url(&url, p->stream, p->style);
	p->url = buf_slice(&url);
	if (p->style->is_document)
		buf_add_str(p->tags.buf,
		    XML_OUT_DECLARATION "<atom:entry xmlns:atom=\"" ATOM "\">");
	else
		buf_add_str(p->tags.buf, "<entry>");
	add_entry(p);
	buf_fini_part(&url, p->tags.buf);
}

static void
make_template(struct template *m, const struct printer *like)
{
	struct printer p = *like;

	p.tags.buf = &m->text;
	p.template = m;
	print_entry(&p);
}

void
entry_xml_print(struct buf *b, const struct entry *e,
    const struct entry_style *style, struct template *m)
{
	struct entry_parts parts;
	struct printer p = {.entry = e,
	    .style = style,
	    .stream = entry_place(e).stream,
	    .parts = &parts};

	p.tags = style->is_document ? (struct tags){b, "<atom:", "</atom:", ""}
				    : (struct tags){b, "<", "</", NO_NAMESPACE};
	entry_parts_print(&parts, e);
	if (m == NULL || entry_has_content(e, style) ||
	    !template_suits(m, p.stream)) {
		print_entry(&p);
		return;
	}
	if (m->ncuts == 0)
		make_template(m, &p);
	template_fill(m, b, &parts, xml_out_text);
}

void
entry_xml_event(struct buf *b, const struct entry *e)
{
	struct tags t = {b, "<", "</", ""};

	buf_add_str(b, "<event>");
	add_event(&t, e);
	buf_add_str(b, "</event>");
}

/*
 * An XML document has one root element, for which an array is no match: it
 * stands there as text.
 */
void
entry_xml_data(struct buf *b, const struct event *ev)
{
	struct json_value v;

	if (event_data_is_json(ev) && json_parse(&v, ev->data, NULL) &&
	    v.kind != JSON_KIND_ARRAY)
		xml_out_json(b, "data", "", ev->data);
	else
		xml_out_element(b, "data", ev->data);
}
