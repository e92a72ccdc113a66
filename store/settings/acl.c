#include "config.h"

#include "lib/array_size.h"
#include "lib/json/string.h"
#include "lib/spelling.h"
#include "store/settings/acl.h"

#define LIST " must be a login or group in quotes, or an array of them"

#define NO_LIST(right) "\"" right "\"" LIST
#define EACH(f)        f("$r"), f("$w"), f("$d"), f("$mr"), f("$mw")

static const struct spelling_name rights[] = {EACH(SPELLING_NAME)};
static const char *const no_lists[] = {EACH(NO_LIST)};
#define RIGHTS ARRAY_SIZE(rights)

static bool
is_role_list(struct json_value v)
{
	struct json_iter it;
	struct json_value role;

	if (v.kind == JSON_KIND_STRING)
		return true;
	if (v.kind != JSON_KIND_ARRAY)
		return false;
	for (json_iter_init(&it, v); json_iter_next(&it, &role);)
		if (role.kind != JSON_KIND_STRING)
			return false;
	return true;
}

/* What is wrong with a member; NULL: nothing. */
static const char *
find_error(struct slice name, struct json_value list)
{
	const char *why;
	size_t i;

	for (i = 0; i < RIGHTS; i++)
		if (json_says(name, slice_str(rights[i].name)))
			return list.kind == JSON_KIND_NULL || is_role_list(list)
				   ? NULL
				   : no_lists[i];
	if ((why = spelling_find(name, rights, RIGHTS)) != NULL)
		return why;
	return "an access list can only have the members \"$r\", \"$w\", "
	       "\"$d\", \"$mr\" and \"$mw\"";
}

bool
acl_check(struct json_value acl, struct json_fault *error)
{
	struct json_value list;
	struct json_iter it;
	struct slice name;

	*error = (struct json_fault){
	    .why =
		"an access list must be an object, such as {\"$r\": \"$all\", "
		"\"$w\": [\"ann\", \"staff\"]}"};
	if (acl.kind != JSON_KIND_OBJECT)
		return false;
	for (json_iter_init(&it, acl); json_iter_member(&it, &name, &list);) {
		error->at = (size_t)(name.p - acl.text.p) - 1;
		if ((error->why = find_error(name, list)) != NULL)
			return false;
	}
	return true;
}

bool
acl_is_intended(struct json_value v)
{
	struct json_value list;
	struct json_iter it;
	struct slice name;
	bool is = false;

	for (json_iter_init(&it, v); json_iter_member(&it, &name, &list);) {
		is = is_role_list(list) &&
		     (find_error(name, list) == NULL ||
			 spelling_find(name, rights, RIGHTS) != NULL);
		if (!is)
			return false;
	}
	return is;
}

bool
acl_find(struct slice acl, const char *right, struct json_value *list)
{
	struct json_value object = {JSON_KIND_OBJECT, acl}, v;
	struct json_iter it;
	struct slice name;
	bool found = false;

	if (acl.n == 0)
		return false;
	for (json_iter_init(&it, object); json_iter_member(&it, &name, &v);)
		if (json_says(name, slice_str(right)) &&
		    v.kind != JSON_KIND_NULL) {
			*list = v;
			found = true;
		}
	return found;
}
