#include "config.h"

#include <assert.h>

#include "lib/json/json.h"
#include "lib/json/line_column.h"
#include "store/access/defaults.h"
#include "store/events/event.h"
#include "store/events/name.h"
#include "store/settings/stream.h"
#include "store/write/append.h"
#include "store/write/metadata.h"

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

/* How much is asked of a document. */
enum demand {
	DEMAND_USABLE, /* nothing in it keeps an access list from being read */
	DEMAND_SPELT_ACL, /* nor is one under a misspelt name */
	DEMAND_FAULTLESS
};

static enum demand
demand_of(const struct append *a)
{
	return a->as_kurrentdb ? DEMAND_SPELT_ACL : DEMAND_FAULTLESS;
}

static bool
can_be_used(struct slice stream, const struct event *ev, enum demand demand,
    struct json_fault *fault)
{
	struct settings s;

	if (!name_is_meta(stream))
		return defaults_check(ev->data, fault);
	if (demand == DEMAND_FAULTLESS)
		return settings_read(&s, ev, fault);
	return settings_read_leniently(&s, ev, fault);
}

/* To be asked of what can be used. */
static bool
has_effect(struct slice stream, const struct event *ev, enum demand demand,
    struct json_fault *fault)
{
	struct json_value document;
	bool has;

	if (demand == DEMAND_USABLE ||
	    !json_parse(&document, ev->data, fault) ||
	    document.kind != JSON_KIND_OBJECT)
		return true;
	if (!name_is_meta(stream))
		has = defaults_have_effect(&document, fault);
	else if (demand == DEMAND_FAULTLESS)
		has = settings_are_spelt(&document, fault);
	else
		has = settings_acl_is_spelt(&document, fault);
	if (!has)
		fault->at += (size_t)(document.text.p - ev->data.p);
	return has;
}

static bool
meets_demand(struct slice stream, const struct new_event *ne,
    enum demand demand, struct json_fault *fault)
{
	struct event ev;

	if (!holds_documents(stream))
		return true;
	ev = event_of(ne);
	return can_be_used(stream, &ev, demand, fault) &&
	       has_effect(stream, &ev, demand, fault);
}

bool
document_fits(const struct append *a, size_t i)
{
	struct json_fault fault;

	return meets_demand(a->stream, &a->events[i], demand_of(a), &fault);
}

bool
document_is_usable(struct slice stream, const struct new_event *ne)
{
	struct json_fault fault;

	return meets_demand(stream, ne, DEMAND_USABLE, &fault);
}

static void
explain_fault(struct buf *out, struct slice stream, const struct new_event *ne,
    enum demand demand)
{
	struct json_fault fault;
	struct place at;

	if (meets_demand(stream, ne, demand, &fault))
		return;
	at = place_of(event_of(ne).data, fault.at);
	buf_printf(out, "line %zu, column %zu of the %s: %s", at.line,
	    at.column, name_is_meta(stream) ? "metadata" : "settings",
	    fault.why);
}

void
document_explain(
    struct buf *out, struct slice stream, const struct new_event *ne)
{
	explain_fault(out, stream, ne, DEMAND_USABLE);
}

void
document_explain_unfit(struct buf *out, const struct append *a, size_t i)
{
	explain_fault(out, a->stream, &a->events[i], demand_of(a));
}
