#include "config.h"

#include <jansson.h>
#include <string.h>
#include <strings.h>

#include "migrate/comparison/documents.h"
#include "migrate/selection.h"
#include "migrate/way_back/mirror_documents.h"
#include "migrate/way_back/peer_atom.h"
#include "store/events/event_record.h"

/* What is no object, or was ignored, says nothing. */
static json_t *
parse(const struct event *ev)
{
	json_t *all = NULL;

	if (ev != NULL && ev->data.n > 0 && (ev->flags & EVENT_IGNORED) == 0)
		all = json_loadb(ev->data.p, ev->data.n, JSON_ALLOW_NUL, NULL);
	if (json_is_object(all))
		return all;
	json_decref(all);
	return json_object();
}

static void
drop_nulls(json_t *object)
{
	const char *key;
	json_t *value;
	void *next;

	json_object_foreach_safe(object, next, key, value)
	{
		if (json_is_null(value))
			json_object_del(object, key);
	}
}

static void
drop_unless_within(json_t *object, const char *key, int64_t most)
{
	const json_int_t n = json_integer_value(json_object_get(object, key));

	if (n < 1 || n > most)
		json_object_del(object, key);
}

/* One role or an array of them, as the keys of an object. */
static json_t *
make_role_set(const json_t *roles)
{
	const size_t n = json_is_array(roles) ? json_array_size(roles) : 1;
	json_t *set = json_object();
	const char *role;
	size_t i;

	for (i = 0; i < n; i++) {
		role = json_string_value(
		    json_is_array(roles) ? json_array_get(roles, i) : roles);
		if (role != NULL)
			json_object_set_new(set,
			    strcasecmp(role, ROLE_EVERYBODY) == 0
				? ROLE_ACCOUNTS
				: role,
			    json_true());
	}
	return set;
}

static void
normalize_acl(json_t *acl)
{
	void *it;

	drop_nulls(acl);
	for (it = json_object_iter(acl); it != NULL;
	     it = json_object_iter_next(acl, it))
		json_object_iter_set_new(
		    acl, it, make_role_set(json_object_iter_value(it)));
}

static json_t *
parse_metadata(const struct event *ev, int64_t first_shown)
{
	json_t *all = parse(ev);

	drop_nulls(all);
	drop_unless_within(all, "$maxCount", INT64_MAX);
	drop_unless_within(all, "$maxAge", MIRROR_MAX_SECONDS);
	drop_unless_within(all, "$cacheControl", MIRROR_MAX_SECONDS);
	normalize_acl(json_object_get(all, "$acl"));
	normalize_acl(json_object_get(all, "$userStreamAcl"));
	normalize_acl(json_object_get(all, "$systemStreamAcl"));
	if (json_object_size(json_object_get(all, "$acl")) == 0)
		json_object_del(all, "$acl");
	if (json_integer_value(json_object_get(all, "$tb")) <= first_shown)
		json_object_del(all, "$tb");
	return all;
}

/* Drops both. */
static bool
are_equal(json_t *a, json_t *b)
{
	const bool are = json_equal(a, b);

	json_decref(a);
	json_decref(b);
	return are;
}

bool
documents_same_metadata(
    const struct event *a, const struct event *b, int64_t first_shown)
{
	return are_equal(
	    parse_metadata(a, first_shown), parse_metadata(b, first_shown));
}

static json_t *
describe_account(const json_t *all, bool with_hash)
{
	return json_pack("{s:b, s:o, s:O?}", "disabled",
	    json_is_true(json_object_get(all, "disabled")), "groups",
	    make_role_set(json_object_get(all, "groups")), "hash",
	    with_hash ? json_object_get(all, "hash") : NULL);
}

bool
documents_same_account(const struct event *a, const struct event *b)
{
	json_t *one = parse(a), *other = parse(b);
	const bool with_hash = json_is_string(json_object_get(one, "hash")) &&
			       json_is_string(json_object_get(other, "hash"));
	const bool is_same = are_equal(describe_account(one, with_hash),
	    describe_account(other, with_hash));

	json_decref(one);
	json_decref(other);
	return is_same;
}

static bool
is_same_json(struct slice a, struct slice b)
{
	return slice_eq(a, b) ||
	       are_equal(json_loadb(a.p, a.n, JSON_ALLOW_NUL, NULL),
		   json_loadb(b.p, b.n, JSON_ALLOW_NUL, NULL));
}

bool
documents_same_by_atom(
    const struct event *sent, const struct event *arrived, bool compares_data)
{
	return guid_cmp(&sent->id, &arrived->id) == 0 &&
	       slice_eq(sent->type, arrived->type) &&
	       (!compares_data || is_same_json(sent->data, arrived->data)) &&
	       (is_same_json(sent->metadata, arrived->metadata) ||
		   (arrived->metadata.n == 0 &&
		       peer_atom_drops_metadata(sent)));
}
