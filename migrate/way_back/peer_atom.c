#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "lib/terminal/text.h"
#include "migrate/sources/lookup.h"
#include "migrate/way_back/mirror_documents.h"
#include "migrate/way_back/peer_atom.h"
#include "store/events/name.h"
#include "store/settings/stream.h"

#define FIRST_WITH_64_BITS 4 /* the version of Event Store */
#define HEADER_SIZE        80

/* Every version can parse it, and no stream is expected to end just there. */
#define UNLIKELY_NUMBER (INT32_MAX - 1)

bool
peer_atom_drops_metadata(const struct event *ev)
{
	return ev->metadata.n > 0 &&
	       !(json_utf8_valid(ev->data) && json_utf8_valid(ev->metadata));
}

static bool
fits_header(struct slice text, bool needs_ascii)
{
	unsigned char c;
	size_t i;

	for (i = 0; i < text.n; i++)
		if ((c = (unsigned char)text.p[i]) < ' ' || c == 0x7f ||
		    (c > 0x7f && needs_ascii))
			return false;
	return text.n > 0 && slice_trim(text).n == text.n;
}

/* JSON_KIND_NULL also if it is not meant to be JSON. */
static enum json_kind
kind_of_data(const struct event *ev)
{
	struct json_value v;

	return event_content_type_is_json(ev) && json_parse(&v, ev->data, NULL)
		   ? v.kind
		   : JSON_KIND_NULL;
}

/* A string keeps its bytes, but only an object or an array counts as JSON. */
static void
print_batch(struct buf *body, const struct event *ev, const char *id)
{
	const enum json_kind kind = kind_of_data(ev);

	buf_printf(body, "[{\"eventId\":\"%s\",\"eventType\":", id);
	json_quote(body, ev->type);
	buf_add_str(body, ",\"data\":");
	if (kind == JSON_KIND_OBJECT || kind == JSON_KIND_ARRAY)
		buf_add_slice(body, ev->data);
	else
		json_quote(body, ev->data);
	if (ev->metadata.n > 0 && !peer_atom_drops_metadata(ev)) {
		buf_add_str(body, ",\"metadata\":");
		json_quote(body, ev->metadata);
	}
	buf_add_str(body, "}]");
}

/* Whether the data goes as the whole body, which keeps its bytes. */
static bool
goes_bare(const struct event *ev)
{
	return !json_utf8_valid(ev->data) ||
	       (ev->data.n > 0 && fits_header(ev->type, true) &&
		   (ev->metadata.n == 0 || peer_atom_drops_metadata(ev)));
}

static enum err
post_event(struct peer *p, const struct peer_append *a, const struct event *ev)
{
	char id[GUID_TEXT_LEN + 1], with_id[HEADER_SIZE], expected[HEADER_SIZE];
	char *path = ctl_http_stream(a->stream, "%s", "");
	char *type =
	    xasprintf("ES-EventType: %.*s", (int)ev->type.n, ev->type.p);
	struct buf batch = {0};
	enum err e = ERR_OK;

	guid_print(id, &ev->id);
	snprintf(with_id, sizeof(with_id), "ES-EventId: %s", id);
	snprintf(expected, sizeof(expected), "ES-ExpectedVersion: %" PRId64,
	    a->expected);
	if (goes_bare(ev)) {
		p->call = (struct ctl_call){.path = path,
		    .headers = {expected, with_id, type,
			kind_of_data(ev) != JSON_KIND_NULL
			    ? "Content-Type: application/json"
			    : "Content-Type: application/octet-stream"},
		    .body = ev->data};
		e = fits_header(ev->type, false) ? ERR_OK : ERR_INVALID;
	} else {
		print_batch(&batch, ev, id);
		p->call = (struct ctl_call){.path = path,
		    .headers = {expected,
			"Content-Type: application/vnd.eventstore.events+json"},
		    .body = buf_slice(&batch)};
		e = buf_failed(&batch) ? ERR_BUSY : ERR_OK;
	}
	if (e == ERR_OK)
		e = ctl_http_call(p->http, &p->call);
	buf_fini(&batch);
	free(type);
	free(path);
	return e;
}

/* The number that ends a header of the last response, if one does. */
static int64_t
read_number(struct peer *p, const char *header)
{
	const char *text = ctl_http_header(p->http, header),
		   *slash = text == NULL ? NULL : strrchr(text, '/');
	int64_t n;

	return text != NULL &&
		       json_int(
			   slice_str(slash != NULL ? slash + 1 : text), &n) &&
		       n >= 0 && n < INT64_MAX
		   ? n
		   : PEER_NO_STREAM;
}

/* Version 3 would ignore all metadata, with its ACL, for a $tb of 64 bits. */
static enum err
narrow_deletion(struct peer *p, struct event *ev, struct buf *room)
{
	const struct document_changes c = {
	    .sets_truncation = true, .truncate_before = INT32_MAX};
	struct json_fault fault;
	struct settings s;
	json_t *info;
	long version;
	enum err e;

	if (!settings_read(&s, ev, &fault) || !settings_soft_deleted(&s))
		return ERR_OK;
	p->call =
	    (struct ctl_call){.path = "/info", .type = "application/json"};
	e = ctl_http_document(p->http, &p->call, CTL_HTTP_ONCE, &info);
	version = strtol(ctl_text_of(info, "esVersion"), NULL, 10);
	if (version > 0 && version < FIRST_WITH_64_BITS &&
	    json_object_get(info, "rillVersion") == NULL) {
		mirror_print_metadata(room, ev->data, &c);
		ev->data = buf_slice(room);
	}
	json_decref(info);
	return e == ERR_OK || e == ERR_NO_STREAM ? ERR_OK : ERR_UNAVAILABLE;
}

/* A proxy's 404 or 408 says nothing about the event. */
static enum err
refine_error(const struct peer *p, enum err e)
{
	if (e == ERR_INVALID)
		return p->call.status == 400 || p->call.status == 0
			   ? e
			   : ERR_UNAVAILABLE;
	return e == ERR_NO_STREAM || e == ERR_NO_ROUTE || e == ERR_IO
		   ? ERR_UNAVAILABLE
		   : e;
}

enum err
peer_atom_append(struct peer *p, struct peer_append *a)
{
	struct event ev = a->events[0];
	struct buf room = {0};
	enum err e =
	    name_is_meta(a->stream) ? narrow_deletion(p, &ev, &room) : ERR_OK;

	assert(a->n == 1);
	if (buf_failed(&room))
		e = ERR_BUSY;
	if (e == ERR_OK)
		e = refine_error(p, post_event(p, a, &ev));
	if (e == ERR_OK && p->call.status != 201)
		e = ERR_UNAVAILABLE;
	if (e == ERR_OK || e == ERR_WRONG_VERSION)
		a->last = read_number(
		    p, e == ERR_OK ? "Location" : "ES-CurrentVersion");
	buf_fini(&room);
	return e;
}

enum err
peer_atom_tombstone(struct peer *p, struct slice stream)
{
	char *path = ctl_http_stream(stream, "%s", "");
	enum err e;

	p->call = (struct ctl_call){.path = path,
	    .method = "DELETE",
	    .headers = {"ES-HardDelete: True"}};
	e = refine_error(p, ctl_http_call(p->http, &p->call));
	free(path);
	return e == ERR_DELETED ? ERR_OK : e;
}

enum err
peer_atom_read_newest(
    struct peer *p, struct slice stream, struct event_page *page)
{
	const enum err e =
	    lookup_newest(&(struct lookup){.http = p->http}, stream, page);

	p->call = (struct ctl_call){0};
	if (e != ERR_OK)
		snprintf(p->call.why, sizeof(p->call.why), "%s cannot be read",
		    ctl_http_node(p->http));
	return e;
}

/* Only a refused append tells the number of a hidden event. */
enum err
peer_atom_last_number(struct peer *p, struct slice stream, int64_t *last)
{
	struct event ev = {
	    .type = slice_str("$probe"), .data = slice_str("{}")};
	struct peer_append probe = {.stream = stream,
	    .expected = UNLIKELY_NUMBER,
	    .events = &ev,
	    .n = 1,
	    .last = PEER_NO_STREAM};
	struct event_page page;
	enum err e = peer_atom_read_newest(p, stream, &page);

	guid_random(&ev.id);
	if (page.n > 0)
		probe.last = page.events[0].line.event.number;
	else if (e == ERR_OK)
		e = peer_atom_append(p, &probe);
	event_page_fini(&page);
	*last = probe.last;
	return e == ERR_WRONG_VERSION || e == ERR_INVALID ? ERR_OK : e;
}
