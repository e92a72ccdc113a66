#include "config.h"

#include "lib/array_size.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "migrate/selection.h"
#include "migrate/way_back/mirror_documents.h"

static const struct number {
	const char *name;
	int64_t least, most;
} numbers[] = {
    {"$maxCount", 1, INT64_MAX},
    {"$maxAge", 1, MIRROR_MAX_SECONDS},
    {"$cacheControl", 1, MIRROR_MAX_SECONDS},
    {"$tb", 0, INT64_MAX},
};

static bool
is_named(struct slice raw, const char *name)
{
	return json_says(raw, slice_str(name));
}

static void
begin_member(struct buf *out, struct slice name)
{
	if (out->n > 0 && out->p[out->n - 1] != '{')
		buf_add_char(out, ',');
	buf_add_char(out, '"');
	buf_add_slice(out, name);
	buf_add_str(out, "\":");
}

/* These return whether they have changed something. */

static bool
print_role(struct buf *out, struct json_value role, bool is_peer_closed)
{
	const bool is_replaced =
	    is_peer_closed && role.kind == JSON_KIND_STRING &&
	    json_name_is(
		slice(role.text.p + 1, role.text.n - 2), ROLE_ACCOUNTS);

	buf_add_slice(
	    out, is_replaced ? slice_str("\"" ROLE_EVERYBODY "\"") : role.text);
	return is_replaced;
}

static bool
print_list(struct buf *out, struct json_value list, bool is_peer_closed)
{
	bool is_changed = false, is_first = true;
	struct json_value role;
	struct json_iter it;

	if (list.kind != JSON_KIND_ARRAY)
		return print_role(out, list, is_peer_closed);
	buf_add_char(out, '[');
	for (json_iter_init(&it, list); json_iter_next(&it, &role);) {
		if (!is_first)
			buf_add_char(out, ',');
		is_first = false;
		is_changed |= print_role(out, role, is_peer_closed);
	}
	buf_add_char(out, ']');
	return is_changed;
}

static bool
print_acl(struct buf *out, struct slice name, struct json_value acl,
    bool is_peer_closed)
{
	bool is_changed = false;
	struct json_value list;
	struct json_iter it;
	struct slice right;

	if (acl.kind != JSON_KIND_OBJECT)
		return true;
	begin_member(out, name);
	buf_add_char(out, '{');
	for (json_iter_init(&it, acl); json_iter_member(&it, &right, &list);) {
		if (list.kind == JSON_KIND_NULL) {
			is_changed = true;
			continue;
		}
		begin_member(out, right);
		is_changed |= print_list(out, list, is_peer_closed);
	}
	buf_add_char(out, '}');
	return is_changed;
}

static bool
is_kept(
    struct slice name, struct json_value v, const struct document_changes *c)
{
	int64_t n;
	size_t i;

	if (c->sets_truncation && is_named(name, "$tb"))
		return false;
	for (i = 0; i < ARRAY_SIZE(numbers); i++)
		if (is_named(name, numbers[i].name))
			return json_int(v.text, &n) && n >= numbers[i].least &&
			       n <= numbers[i].most;
	return is_named(name, "$tmp") ? v.kind == JSON_KIND_BOOL
				      : !c->drops_own_members;
}

static struct json_iter
members_of(struct slice document)
{
	struct json_value all = {JSON_KIND_NULL, {"", 0}};
	struct json_iter it;

	json_parse(&all, document, NULL);
	json_iter_init(&it, all);
	return it;
}

bool
mirror_print_metadata(
    struct buf *out, struct slice document, const struct document_changes *c)
{
	bool is_changed = c->acl.n > 0 || c->sets_truncation;
	struct json_iter it = members_of(document);
	struct json_value v;
	struct slice name;

	buf_add_char(out, '{');
	while (json_iter_member(&it, &name, &v))
		if (is_named(name, "$acl")) {
			if (c->acl.n == 0)
				is_changed |=
				    print_acl(out, name, v, c->is_peer_closed);
		} else if (is_kept(name, v, c)) {
			begin_member(out, name);
			buf_add_slice(out, v.text);
		} else {
			is_changed = true;
		}
	if (c->acl.n > 0)
		print_acl(out, slice_str("$acl"),
		    (struct json_value){JSON_KIND_OBJECT, c->acl},
		    c->is_peer_closed);
	if (c->sets_truncation && c->truncate_before > 0) {
		begin_member(out, slice_str("$tb"));
		buf_add_int(out, c->truncate_before);
	}
	buf_add_char(out, '}');
	return is_changed;
}

bool
mirror_print_settings(
    struct buf *out, struct slice document, const struct document_changes *c)
{
	struct json_iter it = members_of(document);
	bool is_changed = false;
	struct json_value v;
	struct slice name;

	buf_add_char(out, '{');
	while (json_iter_member(&it, &name, &v))
		if (is_named(name, "$userStreamAcl") ||
		    is_named(name, "$systemStreamAcl")) {
			is_changed |=
			    print_acl(out, name, v, c->is_peer_closed);
		} else {
			begin_member(out, name);
			buf_add_slice(out, v.text);
		}
	buf_add_char(out, '}');
	return is_changed;
}
