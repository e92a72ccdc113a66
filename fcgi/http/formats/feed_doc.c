#include "config.h"

#include <assert.h>

#include "fcgi/http/etag.h"
#include "fcgi/http/formats/feed_doc.h"
#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/formats/xml/out.h"
#include "fcgi/http/media.h"
#include "lib/clock.h"

static struct feed_link *
add_link(struct feed *f, const char *relation)
{
	struct feed_link *l = &f->links[f->nlinks++];

	assert(f->nlinks <= FEED_MAX_LINKS);
	l->relation = relation;
	return l;
}

void
feed_add_link(struct feed *f, const char *relation, const char *path)
{
	add_link(f, relation)->path = path;
}

void
feed_add_page(
    struct feed *f, const char *relation, struct slice from, bool forward)
{
	struct feed_link *l = add_link(f, relation);

	assert(from.n <= FEED_MAX_FROM);
	memcpy(l->from, from.p, from.n);
	l->from_len = from.n;
	l->forward = forward;
}

void
feed_add_url(struct buf *b, const struct feed *f, const struct feed_link *l)
{
	buf_add_slice(b, f->url);
	if (l->path == NULL) {
		buf_add_char(b, '/');
		buf_add(b, l->from, l->from_len);
		buf_add_str(b, l->forward ? "/forward/" : "/backward/");
		buf_add_int(b, f->count);
	} else if (*l->path != '\0') {
		buf_add_str(b, l->path);
		return;
	}
	buf_add_slice(b, slice_from(f->self, f->url.n));
}

/* Whatever type the feed is sent as, this member has the tag of atom+json. */
static void
print_json_etag(struct json_out *o, const struct etag *tag)
{
	struct media_choice atom = {MEDIA_ATOM_JSON, false};

	json_out_name(o, "eTag");
	buf_add_char(o->buf, '"');
	etag_print(o->buf, tag, atom, false);
	buf_add_char(o->buf, '"');
}

static void
print_json_link(
    struct json_out *o, const struct feed *f, const struct feed_link *l)
{
	json_out_open_item(o, '{');
	json_out_name(o, "uri");
	buf_add_char(o->buf, '"');
	feed_add_url(o->buf, f, l);
	buf_add_char(o->buf, '"');
	json_out_plain_member(o, "relation", slice_str(l->relation));
	json_out_absent_member(o, "type");
	json_out_close(o, '}');
}

static void
print_json_head(struct json_out *o, const struct feed *f)
{
	char updated[CLOCK_TEXT_SIZE] = "0001-01-01T00:00:00Z";

	if (f->updated != FEED_NO_TIME)
		clock_print(updated, f->updated);
	json_out_string_member(o, "title", f->title);
	json_out_string_member(o, "id", f->self);
	json_out_string_member(o, "updated", slice_str(updated));
	if (f->stream != NULL)
		json_out_string_member(o, "streamId", *f->stream);
	else
		json_out_absent_member(o, "streamId");
	json_out_open_member(o, "author", '{');
	json_out_string_member(o, "name", slice_str("EventStore"));
	json_out_close(o, '}');
	json_out_bool_member(o, "headOfStream", f->head_of_stream);
	if (f->has_self)
		json_out_string_member(o, "selfUrl", f->self);
	else
		json_out_absent_member(o, "selfUrl");
	if (f->has_etag)
		print_json_etag(o, &f->etag);
	else
		json_out_absent_member(o, "eTag");
}

static void
print_json_entries(struct json_out *o, const struct feed *f)
{
	struct template template = {.ncuts = 0};
	size_t i;

	json_out_open_member(o, "entries", '[');
	for (i = 0; i < page_count(f->page); i++) {
		json_out_item(o);
		entry_json_print(
		    o, page_entry(f->page, i), &f->style, &template);
	}
	json_out_close(o, ']');
	buf_fini(&template.text);
}

void
feed_json_print(struct json_out o, const struct feed *f)
{
	unsigned int i;

	json_out_open(&o, '{');
	print_json_head(&o, f);
	json_out_open_member(&o, "links", '[');
	for (i = 0; i < f->nlinks; i++)
		print_json_link(&o, f, &f->links[i]);
	json_out_close(&o, ']');
	print_json_entries(&o, f);
	json_out_close(&o, '}');
}

static void
add_xml_link(struct buf *b, const struct feed *f, const struct feed_link *l)
{
	struct buf url = {0};

	buf_add_str(b, "<link href=\"");
	feed_add_url(&url, f, l);
	xml_out_text(b, buf_slice(&url));
	buf_fini_part(&url, b);
	buf_add_str(b, "\" rel=\"");
	buf_add_str(b, l->relation);
	buf_add_str(b, "\" />");
}

void
feed_xml_print(struct buf *b, const struct feed *f)
{
	char updated[CLOCK_TEXT_SIZE] = "0001-01-01T00:00:00Z";
	struct template template = {.ncuts = 0};
	size_t i;

	if (f->updated != FEED_NO_TIME)
		clock_print(updated, f->updated);
	buf_add_str(b,
	    XML_OUT_DECLARATION "<feed xmlns=\"http://www.w3.org/2005/Atom\">");
	xml_out_element(b, "title", f->title);
	xml_out_element(b, "id", f->self);
	xml_out_element(b, "updated", slice_str(updated));
	buf_add_str(b, "<author><name>EventStore</name></author>");
	for (i = 0; i < f->nlinks; i++)
		add_xml_link(b, f, &f->links[i]);
	for (i = 0; i < page_count(f->page); i++)
		entry_xml_print(
		    b, page_entry(f->page, i), &f->style, &template);
	buf_add_str(b, "</feed>");
	buf_fini(&template.text);
}
