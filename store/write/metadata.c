#include "config.h"

#include <assert.h>

#include "lib/identity.h"
#include "lib/json/json.h"
#include "lib/json/line_column.h"
#include "store/access/defaults.h"
#include "store/access/policies.h"
#include "store/events/event_record.h"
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
	DEMAND_VALID
};

static enum demand
demand_of(const struct append *a)
{
	return a->as_kurrentdb ? DEMAND_SPELT_ACL : DEMAND_VALID;
}

static bool
can_be_used(struct slice stream, const struct event *ev, enum demand demand,
    struct json_fault *error)
{
	struct settings s;

	if (!name_is_meta(stream))
		return defaults_check(ev->data, error);
	if (demand == DEMAND_VALID)
		return settings_read(&s, ev, error);
	return settings_read_leniently(&s, ev, error);
}

/* To be asked of what can be used. */
static bool
has_effect(struct slice stream, const struct event *ev, enum demand demand,
    struct json_fault *error)
{
	struct json_value document;
	bool has;

	if (demand == DEMAND_USABLE ||
	    !json_parse(&document, ev->data, error) ||
	    document.kind != JSON_KIND_OBJECT)
		return true;
	if (!name_is_meta(stream))
		has = defaults_have_effect(&document, error);
	else if (demand == DEMAND_VALID)
		has = settings_are_spelt(&document, error);
	else
		has = settings_acl_is_spelt(&document, error);
	if (!has)
		error->at += (size_t)(document.text.p - ev->data.p);
	return has;
}

static bool
meets_demand(struct slice stream, const struct new_event *ne,
    enum demand demand, struct json_fault *error)
{
	struct event ev;

	if (!holds_documents(stream))
		return true;
	ev = event_of(ne);
	return can_be_used(stream, &ev, demand, error) &&
	       has_effect(stream, &ev, demand, error);
}

/*
 * NULL: it may be written.  KurrentDB stores and ignores an invalid policy.  A
 * projection may copy events of any type.
 */
static const char *
find_policy_fault(const struct append *a, size_t i)
{
	struct event ev;

	if (a->as_kurrentdb ||
	    (identity_is_projection(a->who) && !policies_are_in(a->stream)))
		return NULL;
	ev = event_of(&a->events[i]);
	return policies_find_fault(a->stream, &ev);
}

bool
metadata_fits(const struct append *a, size_t i)
{
	struct json_fault error;

	return find_policy_fault(a, i) == NULL &&
	       meets_demand(a->stream, &a->events[i], demand_of(a), &error);
}

bool
metadata_is_usable(struct slice stream, const struct new_event *ne)
{
	struct json_fault error;

	return meets_demand(stream, ne, DEMAND_USABLE, &error);
}

static void
explain_error(struct buf *out, struct slice stream, const struct new_event *ne,
    enum demand demand)
{
	struct json_fault error;
	struct line_column at;

	if (meets_demand(stream, ne, demand, &error))
		return;
	at = line_column_of(event_of(ne).data, error.at);
	buf_printf(out, "line %zu, column %zu of the %s: %s", at.line,
	    at.column, name_is_meta(stream) ? "metadata" : "settings",
	    error.why);
}

void
metadata_explain(
    struct buf *out, struct slice stream, const struct new_event *ne)
{
	explain_error(out, stream, ne, DEMAND_USABLE);
}

void
metadata_explain_unfit(struct buf *out, const struct append *a, size_t i)
{
	const char *why = find_policy_fault(a, i);

	if (why != NULL)
		buf_printf(out, "the policy's event: %s", why);
	else
		explain_error(out, a->stream, &a->events[i], demand_of(a));
}
