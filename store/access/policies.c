#include "config.h"

#include <jansson.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/identity.h"
#include "store/access/policies.h"
#include "store/read/stream.h"

/* Each transaction reads them.  Beyond either limit, nothing is open. */
#define MAX_EVENTS 64 /* searched for a valid one */
#define MAX_BYTES  ((size_t)1 << 20)

struct policies {
	enum policies_mode mode;
	json_t *document; /* valid; NULL leaves nothing open */
};

static json_t *
parse_event(const struct event *ev, const char *type)
{
	if (!slice_is(ev->type, type) || ev->data.n > MAX_BYTES)
		return NULL;
	return json_loadb(ev->data.p, ev->data.n,
	    JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, NULL);
}

static struct slice
string_of(const json_t *value)
{
	return json_is_string(value)
		   ? slice(json_string_value(value), json_string_length(value))
		   : slice("", 0);
}

enum policies_mode
policies_mode_of(const struct event *ev)
{
	json_t *document = parse_event(ev, POLICIES_MODE_TYPE);
	const struct slice type =
	    string_of(json_object_get(document, "streamAccessPolicyType"));
	enum policies_mode mode = POLICIES_UNSET;

	if (slice_is(type, "acl"))
		mode = POLICIES_OFF;
	else if (slice_is(type, "streampolicy"))
		mode = POLICIES_ON;
	else if (slice_is(type, "system-fallback") || ev->data.n > MAX_BYTES)
		mode = POLICIES_ADMINS_ONLY;
	json_decref(document);
	return mode;
}

bool
policies_are_in(struct slice stream)
{
	const struct slice base =
	    name_is_meta(stream) ? name_base(stream) : stream;

	return slice_is(base, POLICIES_STREAM) ||
	       slice_is(base, POLICIES_MODE_STREAM);
}

static const json_t *
find_policy(const json_t *document, const json_t *rule, const char *member)
{
	const struct slice name = string_of(json_object_get(rule, member));

	return name.n == 0 ? NULL
			   : json_object_getn(
				 json_object_get(document, "streamPolicies"),
				 name.p, name.n);
}

static const json_t *
default_policy(const json_t *document, bool is_system)
{
	return find_policy(document,
	    json_object_get(document, "defaultStreamRules"),
	    is_system ? "systemStreams" : "userStreams");
}

static struct slice
prefix_of(const json_t *rule)
{
	return string_of(json_object_get(rule, "startsWith"));
}

static bool
is_valid_policy(const json_t *policy)
{
	static const char *const rights[] = {"$r", "$w", "$d", "$mr", "$mw"};
	const json_t *roles, *role;
	size_t i, j;

	for (i = 0; i < ARRAY_SIZE(rights); i++) {
		roles = json_object_get(policy, rights[i]);
		if (!json_is_array(roles))
			return false;
		json_array_foreach(roles, j, role)
			if (!json_is_string(role) && !json_is_null(role))
				return false;
	}
	return true;
}

static bool
is_valid_document(const json_t *document)
{
	json_t *rules = json_object_get(document, "streamRules"), *each;
	const char *name;
	size_t i;

	json_object_foreach(
	    json_object_get(document, "streamPolicies"), name, each)
		if (!is_valid_policy(each))
			return false;
	json_array_foreach(rules, i, each)
		if (prefix_of(each).n == 0 ||
		    find_policy(document, each, "policy") == NULL)
			return false;
	return json_is_array(rules) &&
	       default_policy(document, false) != NULL &&
	       default_policy(document, true) != NULL;
}

/* Returns whether the event decides, so that older ones do not count. */
typedef bool apply_f(struct policies *, const struct event *);

static bool
apply_mode(struct policies *p, const struct event *ev)
{
	const enum policies_mode mode = policies_mode_of(ev);

	p->mode = mode == POLICIES_UNSET ? POLICIES_ADMINS_ONLY : mode;
	return mode != POLICIES_UNSET;
}

static bool
apply_document(struct policies *p, const struct event *ev)
{
	json_t *document;

	if (!slice_is(ev->type, POLICIES_TYPE))
		return false;
	p->mode = POLICIES_ON;
	document = parse_event(ev, POLICIES_TYPE);
	if (is_valid_document(document))
		p->document = document;
	else
		json_decref(document);
	return p->document != NULL || ev->data.n > MAX_BYTES;
}

static enum err
apply_newest(
    struct txn *tx, const char *stream, apply_f *apply, struct policies *p)
{
	struct stream s;
	struct page *pg;
	int64_t number;
	enum err e = stream_lookup(tx, slice_str(stream), &s);

	if (e != ERR_OK)
		return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
	pg = page_new();
	for (number = s.last; number >= s.first && s.last - number < MAX_EVENTS;
	     number--) {
		page_reset(pg);
		e = stream_event(tx, &s, number, pg);
		if (e == ERR_OK ? apply(p, &page_entry(pg, 0)->event)
				: e != ERR_NO_EVENT)
			break;
	}
	page_free(&pg);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
policies_read(struct txn *tx, struct policies **out)
{
	struct policies p = {.mode = POLICIES_UNSET};
	enum err e = apply_newest(tx, POLICIES_MODE_STREAM, apply_mode, &p);

	*out = NULL;
	if (e == ERR_OK && (p.mode == POLICIES_UNSET || p.mode == POLICIES_ON))
		e = apply_newest(tx, POLICIES_STREAM, apply_document, &p);
	if (e == ERR_OK && p.mode != POLICIES_UNSET && p.mode != POLICIES_OFF) {
		*out = xmalloc(sizeof(p));
		**out = p;
	}
	return e;
}

void
policies_free(struct policies **p)
{
	if (*p != NULL)
		json_decref((*p)->document);
	free(*p);
	*p = NULL;
}

static bool
grants_to_all(const json_t *policy, const char *right)
{
	const json_t *roles = json_object_get(policy, right), *role;
	size_t i;

	json_array_foreach(roles, i, role)
		if (slice_is(string_of(role), "$all"))
			return true;
	return false;
}

bool
policies_leave_open(
    const struct policies *p, struct slice stream, const char *right)
{
	const json_t *rules = json_object_get(p->document, "streamRules"),
		     *rule;
	size_t i;

	json_array_foreach(rules, i, rule)
		if (slice_begins(stream, prefix_of(rule)))
			return grants_to_all(
			    find_policy(p->document, rule, "policy"), right);
	return grants_to_all(
	    default_policy(p->document, name_is_system(stream)), right);
}

bool
policies_leave_readable(const struct policies *p, struct slice prefix)
{
	const json_t *rules = json_object_get(p->document, "streamRules"),
		     *rule;
	size_t i;

	json_array_foreach(rules, i, rule) {
		const struct slice start = prefix_of(rule);

		if (slice_begins(prefix, start))
			break;
		if (!name_is_system(start) && slice_begins(start, prefix) &&
		    !grants_to_all(
			find_policy(p->document, rule, "policy"), "$r"))
			return false;
	}
	return policies_leave_open(p, prefix, "$r");
}

bool
policies_include(const struct identity *who)
{
	struct slice group;
	size_t i;

	if (!identity_is_signed_in(who))
		return false;
	for (i = 1; identity_role(who, i, &group); i++)
		if (!slice_is(group, IDENTITY_OPS))
			return true;
	return i == 1;
}
