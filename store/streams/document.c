#include "config.h"

#include <assert.h>

#include "store/base/json.h"
#include "store/base/place.h"
#include "store/events/event.h"
#include "store/events/name.h"
#include "store/settings/stream_settings.h"
#include "store/streams/defaults.h"
#include "store/streams/document.h"

static struct event
event_of(const struct new_event *ne)
{
	struct event ev;
	enum err e = event_decode(&ev, slice(ne->record, ne->record_len));

	assert(e == ERR_OK); /* new_event_init() made it, or it was checked */
	return ev;
}

static bool
holds_documents(struct slice stream)
{
	return name_is_meta(stream) || slice_is(stream, DEFAULTS_STREAM);
}

static bool
can_be_used(
    struct slice stream, const struct event *ev, struct json_fault *fault)
{
	struct settings s;

	if (name_is_meta(stream))
		return settings_read(&s, ev, fault);
	return !slice_is(stream, DEFAULTS_STREAM) ||
	       defaults_check(ev->data, fault);
}

/* To be asked of what can be used. */
static bool
has_effect(
    struct slice stream, const struct event *ev, struct json_fault *fault)
{
	struct json_value document;
	bool has;

	if (!holds_documents(stream) || !json_parse(&document, ev->data, fault))
		return true;
	has = (name_is_meta(stream) ? settings_are_spelt
				    : defaults_have_effect)(&document, fault);
	if (!has)
		fault->at += (size_t)(document.text.p - ev->data.p);
	return has;
}

bool
document_fits(struct slice stream, const struct new_event *ne)
{
	struct json_fault fault;
	struct event ev;

	if (!holds_documents(stream))
		return true;
	ev = event_of(ne);
	return can_be_used(stream, &ev, &fault) &&
	       has_effect(stream, &ev, &fault);
}

bool
document_is_usable(struct slice stream, const struct new_event *ne)
{
	struct json_fault fault;
	struct event ev;

	if (!holds_documents(stream))
		return true;
	ev = event_of(ne);
	return can_be_used(stream, &ev, &fault);
}

void
document_explain(
    struct buf *out, struct slice stream, const struct new_event *ne)
{
	struct event ev = event_of(ne);
	struct json_fault fault;
	struct place at;

	if (can_be_used(stream, &ev, &fault) && has_effect(stream, &ev, &fault))
		return;
	at = place_of(ev.data, fault.at);
	buf_printf(out, "line %zu, column %zu of the %s: %s", at.line,
	    at.column, name_is_meta(stream) ? "metadata" : "settings",
	    fault.why);
}
