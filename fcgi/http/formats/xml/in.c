#include "config.h"

#include <stdint.h>
#include <string.h>
#include <strings.h>

#include "fcgi/http/formats/xml/in.h"
#include "fcgi/http/formats/xml/parse.h"
#include "fcgi/http/formats/xml/tree.h"
#include "fcgi/server/request.h"
#include "lib/buf.h"
#include "lib/json/json.h"

/* An event is a child of the root; or the root, as single ones are answered. */
#define EVENT_DEPTH 2
#define ROOT_DEPTH  1

enum member_name {
	MEMBER_ID,
	MEMBER_TYPE,
	MEMBER_DATA,
	MEMBER_METADATA,
	MEMBER_NONE
};

static const char *const member_names[MEMBER_NONE] = {
    [MEMBER_ID] = "eventId",
    [MEMBER_TYPE] = "eventType",
    [MEMBER_DATA] = "data",
    [MEMBER_METADATA] = "metadata",
};

struct member {
	struct buf text;
	bool is_json;
};

struct reader {
	struct new_events *body;
	struct line_column event; /* where the one in hand begins */
	unsigned int depth;       /* of events */
	bool may_be_single; /* the root is called event, and has no child yet */
	enum member_name in;  /* the member that is open */
	struct xml_tree tree; /* what is in it */
	struct member members[MEMBER_NONE];
};

static enum err
too_large(struct reader *r, enum err e)
{
	return e == ERR_TOO_LARGE ? new_events_too_large(r->body) : e;
}

/* Names are compared without their prefixes. */
static bool
is_called(const char *name, const char *wanted)
{
	const char *colon = strrchr(name, ':');

	return strcasecmp(colon == NULL ? name : colon + 1, wanted) == 0;
}

static enum member_name
find_member(const char *name)
{
	enum member_name m = MEMBER_ID;

	while (m < MEMBER_NONE && !is_called(name, member_names[m]))
		m++;
	return m;
}

/* Find out at the root and its first child what the events are. */
static void
find_depth(struct reader *r, unsigned int depth, const char *name)
{
	if (depth == ROOT_DEPTH) {
		r->may_be_single = is_called(name, "event");
	} else if (r->may_be_single) {
		r->may_be_single = false;
		if (find_member(name) != MEMBER_NONE ||
		    is_called(name, "eventStreamId") ||
		    is_called(name, "eventNumber"))
			r->depth = ROOT_DEPTH;
	}
}

static void
start_event(struct xml_parse *p)
{
	struct reader *r = p->arg;
	size_t i;

	r->event = xml_place(p);
	for (i = 0; i < MEMBER_NONE; i++) {
		buf_reset(&r->members[i].text);
		r->members[i].is_json = false;
	}
}

/* The body bounds ids and types; what they may have is checked later. */
static void
start_member(struct reader *r, const char *name)
{
	r->in = find_member(name);
	xml_tree_reset(&r->tree);
	r->tree.max_bytes = r->in == MEMBER_DATA || r->in == MEMBER_METADATA
				? r->body->max_event_bytes
				: SIZE_MAX;
}

static enum err
on_open(struct xml_parse *p, const char *name, const char *const *atts)
{
	struct reader *r = p->arg;

	find_depth(r, p->depth, name);
	if (p->depth <= r->depth)
		start_event(p);
	if (p->depth == r->depth + 1)
		start_member(r, name);
	if (r->in == MEMBER_NONE)
		return ERR_OK;
	if (r->in == MEMBER_ID || r->in == MEMBER_TYPE)
		atts = NULL; /* such as xmlns="" */
	return too_large(r, xml_tree_open(&r->tree, name, atts));
}

static enum err
keep_json(struct xml_parse *p, struct member *m)
{
	struct reader *r = p->arg;

	if (r->in == MEMBER_ID || r->in == MEMBER_TYPE)
		return xml_refuse(p,
		    "the \"%s\" of event %zu must be text only.",
		    member_names[r->in], r->body->n);
	if (!xml_tree_print(&r->tree, &m->text))
		return xml_refuse(p,
		    "as JSON, the \"%s\" of event %zu would be nested deeper "
		    "than %d levels.",
		    member_names[r->in], r->body->n, JSON_DEPTH_MAX);
	m->is_json = true;
	return ERR_OK;
}

static enum err
end_member(struct xml_parse *p)
{
	struct reader *r = p->arg;
	struct member *m = &r->members[r->in];
	struct slice text;
	enum err e = ERR_OK;

	buf_reset(&m->text);
	m->is_json = false;
	if (xml_tree_text(&r->tree, &text))
		buf_add_slice(&m->text, text);
	else
		e = keep_json(p, m);
	if (e == ERR_OK && buf_failed(&m->text))
		e = ERR_NO_MEMORY;
	r->in = MEMBER_NONE;
	return e;
}

static enum err
end_event(struct reader *r)
{
	const struct member *m = r->members;
	struct sent_event ev = {.id = slice_trim(buf_slice(&m[MEMBER_ID].text)),
	    .type = buf_slice(&m[MEMBER_TYPE].text),
	    .data = buf_slice(&m[MEMBER_DATA].text),
	    .metadata = buf_slice(&m[MEMBER_METADATA].text)};
	enum err e;

	if (m[MEMBER_DATA].is_json)
		ev.flags |= EVENT_DATA_IS_JSON;
	if (m[MEMBER_METADATA].is_json)
		ev.flags |= EVENT_METADATA_IS_JSON;
	e = new_events_add(r->body, &ev);
	if (e == ERR_INVALID || e == ERR_TOO_LARGE)
		body_refuse_at(r->body, &r->event);
	return e;
}

static enum err
on_close(struct xml_parse *p)
{
	struct reader *r = p->arg;
	enum err e = ERR_OK;

	if (r->in != MEMBER_NONE)
		e = too_large(r, xml_tree_close(&r->tree));
	if (e == ERR_OK && p->depth == r->depth + 1 && r->in != MEMBER_NONE)
		e = end_member(p);
	if (e == ERR_OK && p->depth == r->depth)
		e = end_event(r);
	return e;
}

static enum err
on_text(struct xml_parse *p, struct slice text, bool is_cdata)
{
	struct reader *r = p->arg;

	if (r->in == MEMBER_NONE)
		return ERR_OK;
	return too_large(r, xml_tree_add_text(&r->tree, text, is_cdata));
}

static void
reader_fini(struct reader *r)
{
	size_t i;

	for (i = 0; i < MEMBER_NONE; i++)
		buf_fini(&r->members[i].text);
	xml_tree_fini(&r->tree);
}

enum err
xml_in_read_batch(struct new_events *b, struct slice text)
{
	static const struct xml_handler handler = {on_open, on_close, on_text};
	struct reader r = {.body = b,
	    .depth = EVENT_DEPTH,
	    .in = MEMBER_NONE,
	    .tree = {.max_bytes = b->max_event_bytes}};
	struct xml_parse p = {.handler = &handler, .arg = &r};
	enum err e = xml_parse(&p, text);

	reader_fini(&r);
	if (e == ERR_INVALID && p.why[0] != '\0')
		return new_events_refuse(b, "%s", p.why);
	if (e == ERR_OK && b->n == 0)
		return new_events_refuse(
		    b, "The root element must have an element for each event.");
	return e;
}
