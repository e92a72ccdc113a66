#include "config.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/array_size.h"
#include "lib/identity.h"
#include "lib/json/string.h"
#include "store/access/defaults.h"
#include "store/access/policies.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/maintenance/one_stream/stored_events.h"
#include "store/maintenance/one_stream/stream_terms.h"

#define EVERYBODY "$all"
#define SIGNED_IN "$accounts"

/* A new array.  A list that cannot be read names nobody. */
static json_t *
parse_roles(struct slice list)
{
	json_t *v = json_loadb(list.p, list.n, JSON_DECODE_ANY, NULL);

	if (json_is_string(v))
		return json_pack("[o]", v);
	if (json_is_array(v))
		return v;
	json_decref(v);
	return json_array();
}

static enum err
read_roles(struct txn *tx, struct stream_terms *t, struct page *pg)
{
	struct rights r = {.who = identity_server(), .stream = t->name};
	const struct policies *policies = NULL;
	const json_t *admitted;
	enum err e = rights_read(tx, &r, pg);
	int i;

	if (e == ERR_OK)
		e = defaults_get_policies(tx, &policies);
	for (i = 0; e == ERR_OK && i < RIGHTS; i++) {
		t->roles[i] = parse_roles(r.reasons[i].roles);
		t->sources[i] = r.reasons[i].source;
		if (policies == NULL)
			continue;
		admitted = policy_rules_match(
		    policies->rules, t->name, rights_names[i])
			       .roles;
		t->policy_roles[i] =
		    admitted != NULL ? json_deep_copy(admitted) : json_array();
	}
	return e;
}

static enum err
read_document(struct txn *tx, struct stream_terms *t, struct page *pg)
{
	char raw[STREAM_MAX_META_NAME];
	struct stream_record meta;
	struct json_fault fault;
	struct settings unused;
	struct event ev = {0};
	enum err e = tbl_streams_get(tx, name_meta(raw, t->name), &meta);

	t->meta_last = ev.number = e == ERR_OK ? meta.last : EVENT_NUMBER_NONE;
	if (ev.number >= 0 &&
	    (e = tbl_events_get(tx, pg, meta.id, &ev)) == ERR_OK &&
	    (ev.flags & EVENT_IGNORED) == 0 &&
	    settings_read(&unused, &ev, &fault))
		buf_add_slice(&t->document, ev.data);
	return e == ERR_OK || e == ERR_NO_STREAM || e == ERR_NO_EVENT
		   ? buf_error(&t->document)
		   : e;
}

enum err
stream_terms_read(struct txn *tx, void *terms)
{
	struct stream_terms *t = terms;
	struct stream_record r;
	struct page *pg;
	enum err e = tbl_streams_get(tx, t->name, &r);

	stream_terms_fini(t);
	if (e == ERR_NO_STREAM)
		tbl_streams_init(&r);
	else if (e != ERR_OK)
		return e;
	t->is_tombstoned = r.is_deleted;
	t->first = r.first;
	t->last = r.last;
	r.settings.acl = slice("", 0);
	t->own = t->real = r.settings;
	pg = page_new();
	if ((e = defaults_add_retention(tx, t->name, &t->real)) == ERR_OK &&
	    (e = read_document(tx, t, pg)) == ERR_OK)
		e = read_roles(tx, t, pg);
	page_free(&pg);
	return e;
}

void
stream_terms_fini(struct stream_terms *t)
{
	int i;

	buf_fini(&t->document);
	for (i = 0; i < RIGHTS; i++) {
		json_decref(t->roles[i]);
		json_decref(t->policy_roles[i]);
	}
	*t = (struct stream_terms){.name = t->name};
}

static struct slice
find_acl(struct slice document)
{
	struct json_value v;

	return json_parse(&v, document, NULL) &&
		       (v = json_member(v, "$acl")).kind == JSON_KIND_OBJECT
		   ? v.text
		   : slice("", 0);
}

/* With acl, the list in force, only events that have another one count. */
static enum err
count_writes(
    struct stored_events w, uint64_t position, struct buf *acl, uint64_t *n)
{
	const struct event *ev;
	enum err e;

	while ((e = stored_events_next(&w, &ev)) == ERR_OK) {
		if (ev->position < position ||
		    (acl != NULL &&
			slice_eq(find_acl(ev->data), buf_slice(acl))))
			continue;
		++*n;
		if (acl != NULL) {
			buf_reset(acl);
			buf_add_slice(acl, find_acl(ev->data));
		}
	}
	stored_events_fini(&w);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
stream_terms_count_changes(struct store *st, struct slice stream,
    const struct stream_terms *then, uint64_t position, uint64_t *n)
{
	static const char *const shared[] = {
	    "$settings", POLICIES_STREAM, POLICIES_MODE_STREAM};
	char raw[STREAM_MAX_META_NAME];
	struct stored_events w = {
	    .store = st, .stream = name_meta(raw, stream)};
	struct buf acl = {0};
	enum err e;
	size_t i;

	*n = 0;
	buf_add_slice(&acl, find_acl(buf_slice(&then->document)));
	if ((e = count_writes(w, position, &acl, n)) == ERR_OK)
		e = buf_error(&acl);
	buf_fini(&acl);
	for (i = 0; e == ERR_OK && i < ARRAY_SIZE(shared); i++) {
		w.stream = slice_str(shared[i]);
		e = count_writes(w, position, NULL, n);
	}
	return e;
}

/* 0 is no limit. */
static bool
is_stricter(int64_t limit, int64_t than)
{
	return limit != 0 && (than == 0 || limit < than);
}

struct settings
stream_terms_choose_limits(const struct terms_choice *c)
{
	const struct stream_terms *then = c->then, *now = c->target;
	const bool starts_over =
	    settings_soft_deleted(&now->own) || (c->is_new && now != c->source);
	struct settings s = now->own;

	if (starts_over || is_stricter(now->real.max_age, then->real.max_age))
		s.max_age = then->own.max_age;
	if (starts_over ||
	    is_stricter(now->real.max_count, then->real.max_count))
		s.max_count = then->own.max_count;
	s.truncate_before =
	    c->is_new ? c->first : MIN(s.truncate_before, c->first);
	return s;
}

static bool
has_role(const json_t *roles, const char *role)
{
	const json_t *each;
	size_t i;

	json_array_foreach(roles, i, each) {
		if (json_is_string(each) &&
		    strcmp(json_string_value(each), role) == 0)
			return true;
	}
	return false;
}

/* Whether the list admits whoever has the role. */
static bool
admits(const json_t *roles, const char *role)
{
	return role == NULL || strcmp(role, IDENTITY_ADMINS) == 0 ||
	       has_role(roles, role) || has_role(roles, EVERYBODY) ||
	       (has_role(roles, SIGNED_IN) && strcmp(role, EVERYBODY) != 0);
}

static bool
admits_all_of(const json_t *roles, const json_t *others)
{
	const json_t *each;
	size_t i;

	json_array_foreach(others, i, each) {
		if (!admits(roles, json_string_value(each)))
			return false;
	}
	return true;
}

static void
add_admitted(json_t *both, const json_t *from, const json_t *by)
{
	const char *role;
	json_t *each;
	size_t i;

	json_array_foreach(from, i, each) {
		role = json_string_value(each);
		if (role != NULL && admits(by, role) && !has_role(both, role))
			json_array_append(both, each);
	}
}

/* A new list of the roles that both admit.  It drops the first. */
static json_t *
intersect(json_t *a, const json_t *b)
{
	json_t *both = json_array();

	add_admitted(both, a, b);
	add_admitted(both, b, a);
	json_decref(a);
	return both;
}

/* A new list of the roles that pass both the access list and the policy. */
static json_t *
list_holders(const struct stream_terms *t, int right)
{
	json_t *roles = json_incref(t->roles[right]);

	return t->policy_roles[right] != NULL
		   ? intersect(roles, t->policy_roles[right])
		   : roles;
}

static bool
has_widened(const struct terms_choice *c, int right)
{
	json_t *then = list_holders(c->then, right),
	       *now = list_holders(c->source, right);
	const bool has = !admits_all_of(then, now);

	json_decref(then);
	json_decref(now);
	return has;
}

/* Add a right's list to the target's $acl, unless its default will do. */
static enum err
choose_roles(json_t *acl, const struct terms_choice *c, int right)
{
	const struct stream_terms *t = c->target;
	json_t *roles =
	    intersect(list_holders(c->then, right), c->source->roles[right]);
	const bool is_tight = admits_all_of(roles, t->roles[right]);

	if (t->sources[right] == ACCESS_OF_STREAM)
		roles = intersect(roles, t->roles[right]);
	if (json_array_size(roles) == 0)
		json_array_append_new(roles, json_string(IDENTITY_ADMINS));
	if (!is_tight || t->sources[right] == ACCESS_OF_STREAM ||
	    c->then->sources[right] == ACCESS_OF_STREAM ||
	    c->source->sources[right] == ACCESS_OF_STREAM)
		json_object_set(acl, rights_names[right], roles);
	json_decref(roles);
	return (t->sources[right] == ACCESS_OF_POLICY && !is_tight) ||
		       !admits_all_of(c->source->policy_roles[right],
			   t->policy_roles[right])
		   ? ERR_DENIED
		   : ERR_OK;
}

static enum err
set_acl(json_t *members, const struct terms_choice *c)
{
	json_t *acl = json_object();
	enum err e = ERR_OK;
	char *text;
	int i;

	for (i = 0; i < RIGHTS && e == ERR_OK; i++)
		e = choose_roles(acl, c, i);
	if ((text = json_dumps(acl, JSON_COMPACT)) == NULL)
		e = ERR_NO_MEMORY;
	else if (e == ERR_OK && strlen(text) > SETTINGS_MAX_ACL)
		e = ERR_INVALID;
	else if (json_object_size(acl) > 0)
		json_object_set_new(members, "$acl", json_string(text));
	else
		json_object_del(members, "$acl");
	free(text);
	json_decref(acl);
	return e;
}

/* Names and values stay as they were written, so that no number is rounded. */
static void
add_members(json_t *members, const struct buf *document)
{
	struct json_value all, v;
	struct json_iter it;
	struct slice name;

	if (!json_parse(&all, buf_slice(document), NULL))
		return;
	json_iter_init(&it, all);
	while (json_iter_member(&it, &name, &v)) {
		if (json_says(name, slice_str("$acl")))
			name = slice_str("$acl");
		if (!json_says(name, slice_str("$tb")) &&
		    !json_says(name, slice_str("$maxAge")) &&
		    !json_says(name, slice_str("$maxCount")))
			json_object_setn_new(members, name.p, name.n,
			    json_stringn(v.text.p, v.text.n));
	}
}

static void
print_limit(struct buf *out, const char *name, int64_t limit)
{
	if (limit <= 0)
		return;
	buf_printf(out, "%s\"%s\":", out->n > 1 ? "," : "", name);
	buf_add_int(out, limit);
}

enum err
stream_terms_print_metadata(struct buf *out, const struct terms_choice *c,
    const struct settings *limits)
{
	json_t *members = json_object(), *value;
	enum err e = ERR_OK;
	const char *name;

	assert(out->n == 0);
	add_members(members, &c->then->document);
	json_object_del(members, "$acl");
	if (c->target == c->source &&
	    (has_widened(c, RIGHTS_READ) ||
		(json_object_size(members) > 0 &&
		    has_widened(c, RIGHTS_READ_METADATA))))
		e = ERR_DENIED;
	add_members(members, &c->target->document);
	if (c->target != c->source)
		e = set_acl(members, c);
	buf_add_char(out, '{');
	json_object_foreach(members, name, value) {
		buf_printf(out, "%s\"%s\":", out->n > 1 ? "," : "", name);
		buf_add_str(out, json_string_value(value));
	}
	print_limit(out, "$maxAge", limits->max_age);
	print_limit(out, "$maxCount", limits->max_count);
	print_limit(out, "$tb", limits->truncate_before);
	buf_add_char(out, '}');
	json_decref(members);
	return e == ERR_OK ? buf_error(out) : e;
}
