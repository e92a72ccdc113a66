#include "config.h"

#include <assert.h>

#include "lib/array_size.h"
#include "store/access/ignored_policies.h"
#include "store/access/policies.h"
#include "store/events/page.h"
#include "store/read/stream.h"

/*
 * No index has events by a type that begins with $, so only these streams are
 * searched for strays: what a slip or a shell makes of the right names.
 */
static const char *const wrong_streams[] = {"policies", "policy", "$policy",
    "$Policies", "$stream-policies", "$settings",
    "authorization-policy-settings", "-policy-settings",
    "$authorization-policy", "$authorization-policies",
    "$authorization-policy-setting", "$authorisation-policy-settings"};

static_assert(ARRAY_SIZE(wrong_streams) + 2 <= IGNORED_POLICIES_MAX,
    "each stream needs a place");

/* What is known of a stream's newest event; all zero if it has none. */
struct newest {
	struct ignored_policy event; /* why is NULL if it has no fault */
	uint64_t end;                /* the position behind it */
	bool is_switch;              /* by its type */
	enum policies_mode mode;
};

static enum err
read_newest(struct txn *tx, const char *stream, struct newest *out)
{
	struct page *pg = page_new();
	const struct event *ev;
	struct stream s;
	enum err e = stream_lookup(tx, slice_str(stream), &s);

	*out = (struct newest){.mode = POLICIES_UNSET};
	if (e == ERR_OK && (e = stream_event(tx, &s, s.last, pg)) == ERR_OK) {
		ev = &page_entry(pg, 0)->event;
		out->event = (struct ignored_policy){stream,
		    policies_find_fault(s.name, ev), ev->number, ev->created};
		out->end = ev->position + 1;
		out->is_switch = slice_is(ev->type, POLICIES_MODE_TYPE);
		out->mode = policies_mode_of(ev);
	}
	page_free(&pg);
	return e == ERR_NO_STREAM || e == ERR_DELETED || e == ERR_NO_EVENT
		   ? ERR_OK
		   : e;
}

/* A switch that is newer than the policy shows that somebody wants it so. */
static bool
is_left_off(const struct newest *policy, const struct newest *mode)
{
	if (policy->end <= mode->end)
		return false;
	if (mode->end == 0)
		return policies_get_default() == CONF_POLICY_ACL;
	return mode->mode == POLICIES_OFF || mode->mode == POLICIES_ADMINS_ONLY;
}

static void
add_if_ignored(struct ignored_policies *list, const struct newest *n)
{
	if (n->event.why != NULL)
		list->all[list->n++] = n->event;
}

enum err
ignored_policies_read(struct txn *tx, void *ignored_policies)
{
	struct ignored_policies *list = ignored_policies;
	struct newest policy, mode, stray;
	size_t i;
	enum err e;

	list->n = 0;
	if ((e = read_newest(tx, POLICIES_STREAM, &policy)) != ERR_OK ||
	    (e = read_newest(tx, POLICIES_MODE_STREAM, &mode)) != ERR_OK)
		return e;
	if (policy.event.why == NULL && is_left_off(&policy, &mode))
		policy.event.why =
		    "policies are off; an event in " POLICIES_MODE_STREAM
		    " turns them on, or confirms that";
	add_if_ignored(list, &policy);
	add_if_ignored(list, &mode);
	for (i = 0; i < ARRAY_SIZE(wrong_streams) && e == ERR_OK; i++)
		if ((e = read_newest(tx, wrong_streams[i], &stray)) == ERR_OK &&
		    stray.end > (stray.is_switch ? mode.end : policy.end))
			add_if_ignored(list, &stray);
	return e;
}
