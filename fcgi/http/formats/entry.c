#include "config.h"

#include <assert.h>

#include "fcgi/http/formats/entry.h"
#include "fcgi/server/header.h"
#include "fcgi/server/uri.h"
#include "lib/array_size.h"
#include "store/events/link_format.h"

enum embed
embed_parse(struct slice s)
{
	static const struct {
		const char *name;
		enum embed embed;
	} names[] = {
	    {"content", EMBED_CONTENT},
	    {"rich", EMBED_RICH},
	    {"body", EMBED_BODY},
	    {"pretty", EMBED_PRETTY},
	    {"tryharder", EMBED_TRYHARDER},
	};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(names); i++)
		if (header_is(s, names[i].name))
			return names[i].embed;
	return EMBED_NONE;
}

struct entry_place
entry_place(const struct entry *e)
{
	if (e->link == LINK_NONE)
		return (struct entry_place){e->stream, e->event.number};
	return (struct entry_place){e->target_stream, e->target_number};
}

void
entry_add_url(
    struct buf *b, struct slice stream, const struct entry_style *style)
{
	if (slice_eq(stream, style->stream))
		buf_add_slice(b, style->url);
	else
		uri_add_stream(b, style->base, stream);
	buf_add_char(b, '/');
}

void
entry_parts_print(struct entry_parts *p, const struct entry *e)
{
	p->text[ENTRY_NUMBER] =
	    slice(p->number, buf_print_int(p->number, entry_place(e).number));
	p->text[ENTRY_UPDATED] =
	    slice(p->updated, clock_print(p->updated, e->event.created));
	p->text[ENTRY_ANSWER] = slice("", 0);
	if (!guid_is_zero(&e->answer)) {
		guid_print(p->answer, &e->answer);
		p->text[ENTRY_ANSWER] = slice(p->answer, GUID_TEXT_LEN);
	}
	p->text[ENTRY_SUMMARY] =
	    e->link != LINK_NONE ? slice_str(LINK_TYPE) : e->event.type;
}

void
entry_add_part(struct buf *b, const struct entry_parts *p, enum entry_part part,
    entry_escape_f *escape)
{
	if (part == ENTRY_SUMMARY)
		escape(b, p->text[part]);
	else
		buf_add_slice(b, p->text[part]);
}

bool
template_suits(struct template *m, struct slice stream)
{
	if (slice_eq(m->stream, stream))
		return true;
	m->stream = stream;
	m->ncuts = 0;
	buf_reset(&m->text);
	return false;
}

void
template_cut(struct template *m, enum entry_part part)
{
	assert(m->ncuts < TEMPLATE_MAX_CUTS);
	m->cuts[m->ncuts].at = m->text.n;
	m->cuts[m->ncuts++].part = part;
}

void
template_fill(const struct template *m, struct buf *b,
    const struct entry_parts *parts, entry_escape_f *escape)
{
	size_t at = 0;
	unsigned int i;

	buf_fail_with(b, &m->text);
	for (i = 0; i < m->ncuts; i++) {
		buf_add(b, m->text.p + at, m->cuts[i].at - at);
		at = m->cuts[i].at;
		entry_add_part(b, parts, m->cuts[i].part, escape);
	}
	buf_add(b, m->text.p + at, m->text.n - at);
}

bool
entry_has_content(const struct entry *e, const struct entry_style *style)
{
	return e->link == LINK_NONE && event_is_json(&e->event) &&
	       (style->is_document || style->embed == EMBED_CONTENT);
}
