#include "config.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/append/admission.h"
#include "fcgi/service/append/new_events.h"
#include "lib/array_size.h"
#include "lib/config/conf.h"
#include "lib/encoding.h"
#include "lib/json/json.h"
#include "store/events/tag.h"

/* Beside its record: malloc()'s header, and slots in a list that doubles. */
#define EVENT_OVERHEAD (16 + 2 * sizeof(struct new_event))

struct new_events
new_events_for(struct request *r)
{
	return (struct new_events){.cost.request = r,
	    .max_event_bytes = admission_max_event(r),
	    .counts_types = r->server->conf->kurrentdb_limits};
}

enum err
new_events_refuse_as(
    struct new_events *b, const char *title, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(b->why, sizeof(b->why), fmt, ap);
	va_end(ap);
	b->title = title;
	return ERR_INVALID;
}

enum err
new_events_too_large(struct new_events *b)
{
	b->title = "Too large events received. Limit is 4mb";
	snprintf(b->why, sizeof(b->why),
	    "Event %zu has more than %zu bytes of data and metadata.", b->n,
	    b->max_event_bytes);
	return ERR_TOO_LARGE;
}

enum err
new_events_refuse_id(struct new_events *b)
{
	return new_events_refuse(
	    b, "The \"eventId\" of event %zu is not a GUID.", b->n);
}

static enum err
check_id(struct new_events *b, struct slice text, struct guid *id)
{
	if (text.n == 0)
		return new_events_refuse_as(b, "Empty eventId provided.",
		    "Event %zu needs an \"eventId\", a GUID.", b->n);
	if (!guid_parse(id, text))
		return new_events_refuse_id(b);
	if (guid_is_zero(id))
		return new_events_refuse_as(b, "Empty eventId provided.",
		    "The \"eventId\" of event %zu must not be all zeros.",
		    b->n);
	return ERR_OK;
}

static enum err
check_type(struct new_events *b, struct slice type)
{
	if (type.n == 0)
		return new_events_refuse_as(b, "Empty eventType provided.",
		    "Event %zu needs an \"eventType\".", b->n);
	if (type.n > EVENT_MAX_TYPE)
		return new_events_refuse(b,
		    "The \"eventType\" of event %zu is longer than %d bytes.",
		    b->n, EVENT_MAX_TYPE);
	if (!json_utf8_valid(type))
		return new_events_refuse(
		    b, "The \"eventType\" of event %zu is not UTF-8.", b->n);
	return ERR_OK;
}

enum err
new_events_too_many(struct new_events *b, const char *things)
{
	new_events_refuse_as(b, "Request Entity Too Large",
	    "A batch may have at most %d %s.", NEW_EVENTS_MAX_STREAMS, things);
	return ERR_TOO_LARGE;
}

static bool
grow_events(struct new_events *b)
{
	size_t size = b->size == 0 ? 8 : 2 * b->size;
	struct new_event *events;

	if (b->n < b->size)
		return true;
	if ((events = reallocarray(b->events, size, sizeof(*events))) == NULL)
		return false;
	b->events = events;
	b->size = size;
	return true;
}

static enum err
keep_event(struct new_events *b, const struct event *ev)
{
	size_t bytes = b->cost.bytes + event_record_size(ev) + EVENT_OVERHEAD;

	if (!input_budget_charge(&b->cost, bytes) || !grow_events(b) ||
	    new_event_init(&b->events[b->n], ev) != ERR_OK)
		return ERR_NO_MEMORY;
	b->n++;
	b->bytes += ev->type.n + ev->data.n + ev->metadata.n;
	return ERR_OK;
}

/*
 * Some clients send JSON as a string of JSON.  Text that is an object or array
 * is marked as JSON.
 */
static void
detect_json(struct event *ev, struct slice *part, unsigned int flag)
{
	struct slice text = encoding_skip_bom(*part);

	if ((ev->flags & flag) != 0 || !json_is_container(text))
		return;
	*part = text;
	ev->flags |= flag;
}

static bool
is_old_member(struct slice raw_name)
{
	static const char *const names[] = {"readRole", "writeRole",
	    "deleteRole", "metaReadRole", "metaWriteRole"};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(names); i++)
		if (slice_is(raw_name, names[i]))
			return true;
	return false;
}

/*
 * Whether an event that is posted to a metadata resource is a document of 2013:
 * of the type $user-updated, with members such as readRole and no others.  The
 * reference's documentation of then reads it back as one of the type $metadata.
 * It is kept, and has no effect on access: $acl has.
 */
static bool
is_old_metadata(struct slice type, struct slice json)
{
	struct json_value document, v;
	struct json_iter it;
	struct slice name;
	size_t n = 0;

	if (!slice_is(type, "$user-updated") ||
	    !json_parse(&document, json, NULL) ||
	    document.kind != JSON_KIND_OBJECT)
		return false;
	json_iter_init(&it, document);
	while (json_iter_member(&it, &name, &v)) {
		if (!is_old_member(name))
			return false;
		n++;
	}
	return n > 0;
}

enum err
new_events_add(struct new_events *b, const struct sent_event *v)
{
	struct event ev = {.type = v->type,
	    .data = v->data,
	    .metadata = v->metadata,
	    .flags = v->flags};
	const char *error;
	enum err e;

	if ((e = check_id(b, v->id, &ev.id)) != ERR_OK ||
	    (e = check_type(b, v->type)) != ERR_OK)
		return e;
	if (v->data.n > b->max_event_bytes ||
	    v->metadata.n > b->max_event_bytes - v->data.n)
		return new_events_too_large(b);
	if (!v->is_bytes) {
		detect_json(&ev, &ev.data, EVENT_DATA_IS_JSON);
		detect_json(&ev, &ev.metadata, EVENT_METADATA_IS_JSON);
	}
	if ((error = tag_check_explicit(ev.metadata)) != NULL)
		return new_events_refuse(b, "Event %zu %s.", b->n, error);
	if (b->is_metadata && is_old_metadata(v->type, ev.data))
		ev.type = slice_str("$metadata");
	return keep_event(b, &ev);
}

enum err
new_events_add_bytes(struct new_events *b, struct sent_event *ev, bool is_json)
{
	struct event parts = {.data = ev->data, .metadata = ev->metadata};

	event_set_flags(&parts, is_json);
	ev->flags = parts.flags;
	ev->is_bytes = true;
	return new_events_add(b, ev);
}

void
new_events_fini(struct new_events *b)
{
	size_t i;

	for (i = 0; i < b->n; i++)
		new_event_fini(&b->events[i]);
	free(b->events);
	b->events = NULL;
	b->n = b->size = b->bytes = 0;
	input_budget_charge(&b->cost, 0);
}

bool
new_events_fail(struct request *r, const struct new_events *b, enum err e)
{
	return e == ERR_NO_MEMORY ? fail_with(r, e)
				  : fail_titled(r, e, b->title, b->why);
}
