#include "config.h"

#include "fcgi/auth/projection_owner.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/server/uri.h"
#include "fcgi/service/members.h"
#include "fcgi/service/projections/rights.h"
#include "lib/identity.h"
#include "lib/json/object.h"
#include "store/access/own_rights.h"
#include "store/bdb/tables/events.h"
#include "store/process/release_check.h"
#include "store/process/store.h"
#include "store/process/transaction.h"
#include "store/projections/projection.h"
#include "store/read/stream.h"

#define SINCE   "rightsSince"
#define EARLIER "earlierRights"
#define ARE_SET "rightsAreSet"

#define MAX_EARLIER 500 /* roles; more count as $admins */

static struct slice
role_at(const json_t *roles, size_t i)
{
	const json_t *role = json_array_get(roles, i);

	return slice(json_string_value(role), json_string_length(role));
}

static bool
has_role(const json_t *roles, struct slice role)
{
	size_t i;

	for (i = 0; i < json_array_size(roles); i++)
		if (slice_eq(role_at(roles, i), role))
			return true;
	return false;
}

static bool
has_admins(const json_t *roles)
{
	return has_role(roles, slice_str(IDENTITY_ADMINS));
}

static bool
holds_each(const struct identity *who, const json_t *roles)
{
	size_t i;

	for (i = 0; i < json_array_size(roles); i++)
		if (!own_rights_is_holder(who, role_at(roles, i)))
			return false;
	return true;
}

static bool
is_transient(const json_t *definition)
{
	return object_has_text(definition, "mode", "Transient");
}

/* A member with 0.5 would keep them when another user replaces the source. */
static bool
may_store_rights(const struct server *server)
{
	return release_is_everywhere(store_role(server->store), RELEASE_0_6);
}

static void
add_earlier(json_t *definition, const json_t *roles)
{
	json_t *all = json_object_get(definition, EARLIER);
	size_t i;

	if (json_array_size(roles) == 0)
		return;
	all = json_is_array(all) ? json_copy(all) : json_array();
	for (i = 0; i < json_array_size(roles); i++)
		if (!has_role(all, role_at(roles, i)))
			json_array_append(all, json_array_get(roles, i));
	if (json_array_size(all) > MAX_EARLIER) {
		json_array_clear(all);
		json_array_append_new(all, json_string(IDENTITY_ADMINS));
	}
	json_object_set_new(definition, EARLIER, all);
}

static enum err
record_since(const struct server *server, json_t *definition)
{
	const json_t *roles = json_object_get(definition, PROJECTION_RIGHTS);
	uint64_t end;
	enum err e = ERR_OK;

	if (has_admins(roles) || is_transient(definition))
		json_object_del(definition, SINCE);
	else if (json_object_get(definition, SINCE) == NULL &&
		 (e = transaction_read_end(server->store, &end)) == ERR_OK)
		object_set_int(definition, SINCE, (int64_t)end);
	return e;
}

/* The roles are dropped. */
static enum err
set_roles(const struct server *server, json_t *definition, json_t *roles)
{
	const json_t *before = json_object_get(definition, PROJECTION_RIGHTS);

	if (has_admins(roles)) {
		json_decref(roles);
		roles = json_pack("[s]", IDENTITY_ADMINS);
	}
	if (!json_equal(before, roles))
		add_earlier(definition, before);
	json_object_set_new(definition, PROJECTION_RIGHTS, roles);
	return record_since(server, definition);
}

enum err
projection_rights_grant(const struct request *r, json_t *definition)
{
	if (json_object_get(definition, PROJECTION_RIGHTS) == NULL &&
	    !is_transient(definition) && !may_store_rights(r->server))
		return ERR_OK;
	json_object_del(definition, ARE_SET);
	return set_roles(r->server, definition, own_rights_roles_of(r->who));
}

/* ERR_NO_STREAM: the text names nobody, or an account that cannot act. */
static enum err
find_owners_roles(
    const struct server *server, struct slice text, json_t **roles)
{
	struct projection_owner owner;
	enum err e = projection_owner_find(&owner, server, text);

	if (e == ERR_INVALID || (e == ERR_OK && owner.who == NULL))
		e = ERR_NO_STREAM;
	*roles = e == ERR_OK ? own_rights_roles_of(owner.who) : NULL;
	identity_free(&owner.who);
	return e;
}

/* The caller drops them.  NULL: they are not known. */
static json_t *
find_roles(const struct server *server, const json_t *definition)
{
	json_t *roles = json_object_get(definition, PROJECTION_RIGHTS);

	if (json_is_array(roles))
		return json_incref(roles);
	find_owners_roles(server, projection_text(definition, "maker"), &roles);
	return roles;
}

/*
 * Those of "runAs", which the owner had at first; the caller drops them.  None
 * for a trusted owner, whose text has the same roles and is screened.
 */
static json_t *
read_first_roles(const json_t *definition)
{
	struct slice rest = projection_text(definition, "runAs"), role;
	json_t *roles = json_array();
	char separator;

	if (projection_owner_is_trusted(projection_text(definition, "maker")))
		return roles;
	for (separator = ';'; rest.p != NULL; separator = ',')
		if ((role = slice_trim(slice_take(&rest, separator))).n > 0)
			json_array_append_new(
			    roles, json_stringn(role.p, role.n));
	return roles;
}

struct creation {
	struct slice name;
	uint64_t position;
};

/* A transaction_f. */
static enum err
find_creation(struct txn *tx, void *arg)
{
	struct creation *c = arg;
	struct buf name = {0};
	struct stream s;
	enum err e;

	buf_add_str(&name, PROJECTION_STREAM);
	buf_add_slice(&name, c->name);
	e = buf_failed(&name) ? ERR_NO_MEMORY
			      : stream_lookup(tx, buf_slice(&name), &s);
	if (e == ERR_OK)
		e = tbl_events_locate(tx, s.id, &s.first, &c->position);
	buf_fini(&name);
	return e == ERR_NO_EVENT ? ERR_NO_STREAM : e;
}

/* Version 0.2 named the owner only by the first roles. */
static enum err
find_roles_of_0_2(const struct server *server, struct slice name,
    const json_t *first, json_t **roles)
{
	struct creation c = {.name = name};
	struct buf text = {0};
	size_t i;
	enum err e = transaction_read(server->store, find_creation, &c);

	buf_add_str(&text, "$before;");
	buf_add_int(&text, (int64_t)c.position);
	for (i = 0; i < json_array_size(first); i++) {
		buf_add_char(&text, ';');
		uri_escape(&text, role_at(first, i));
	}
	if (e == ERR_OK)
		e = buf_failed(&text)
			? ERR_NO_MEMORY
			: find_owners_roles(server, buf_slice(&text), roles);
	buf_fini(&text);
	return e;
}

/* rill-projector has noted when it first ran without stored rights. */
static enum err
copy_since(const struct server *server, json_t *definition)
{
	json_t *progress;
	const enum err e = projection_progress(server->store,
	    &(struct projection){.definition = definition}, &progress);

	json_object_set(definition, SINCE, json_object_get(progress, SINCE));
	json_decref(progress);
	return e == ERR_CORRUPT ? ERR_OK : e;
}

enum err
projection_rights_adopt(
    const struct server *server, struct slice name, json_t *definition)
{
	const struct slice owner = projection_text(definition, "maker");
	json_t *first, *roles = NULL;
	enum err e;

	if (json_object_get(definition, PROJECTION_RIGHTS) != NULL ||
	    is_transient(definition) || !may_store_rights(server))
		return ERR_OK;
	first = read_first_roles(definition);
	e = owner.n > 0 ? find_owners_roles(server, owner, &roles)
			: find_roles_of_0_2(server, name, first, &roles);
	if (e == ERR_OK && (e = copy_since(server, definition)) == ERR_OK) {
		add_earlier(definition, first);
		e = set_roles(server, definition, json_incref(roles));
	}
	json_decref(roles);
	json_decref(first);
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

/* A projection_each_f.  One that waits for a move to end goes on waiting. */
static void
adopt_stored(void *arg, struct slice name, const struct projection *p)
{
	const struct server *server = arg;
	json_t *d = p->definition;
	const json_t *brought = json_object_get(d, "brought");

	if (json_object_get(d, PROJECTION_RIGHTS) != NULL ||
	    projection_rights_adopt(server, name, d) != ERR_OK ||
	    json_object_get(d, PROJECTION_RIGHTS) == NULL)
		return;
	if (json_is_integer(brought) &&
	    json_integer_value(brought) == p->number)
		object_set_int(d, "brought", p->number + 1);
	projection_replace(server->store, name, p);
}

void
projection_rights_adopt_all(struct server *server)
{
	projection_list(server->store, adopt_stored, server);
}

static bool
check_settings(struct request *r, const json_t *taken)
{
	const json_t *list = json_object_get(taken, PROJECTION_RIGHTS),
		     *accepts = json_object_get(taken, PROJECTION_ACCEPT_LOSS);
	const char *why = NULL;

	if (!identity_is_admin(r->who))
		return fail_titled(r, ERR_DENIED, "Not authorized",
		    "Only members of $admins can change a projection's "
		    "rights.");
	if (list != NULL)
		json_decref(own_rights_parse(
		    object_text(taken, PROJECTION_RIGHTS), &why));
	if (why != NULL)
		return fail_format(r, ERR_INVALID,
		    "The setting \"" PROJECTION_RIGHTS "\" is not valid. %s",
		    why);
	if (accepts != NULL && !json_is_true(accepts))
		return fail_because(r, ERR_INVALID,
		    "The setting \"" PROJECTION_ACCEPT_LOSS
		    "\" can only be true: it acts once, and is not stored.");
	return members_check_release(
	    r, RELEASE_0_6, "change a projection's rights");
}

static void
move_member(json_t *to, json_t *from, const char *name)
{
	json_object_set(to, name, json_object_get(from, name));
	json_object_del(from, name);
}

json_t *
projection_rights_take(struct request *r, json_t *settings)
{
	json_t *taken = json_object();

	move_member(taken, settings, PROJECTION_RIGHTS);
	move_member(taken, settings, PROJECTION_ACCEPT_LOSS);
	if (json_object_size(taken) == 0 || check_settings(r, taken))
		return taken;
	json_decref(taken);
	return NULL;
}

enum err
projection_rights_apply(
    const struct server *server, json_t *definition, const json_t *taken)
{
	const char *list = object_text(taken, PROJECTION_RIGHTS), *why;

	if (json_object_size(taken) == 0)
		return ERR_OK;
	if (object_flag(taken, PROJECTION_ACCEPT_LOSS))
		json_object_del(definition, SINCE);
	if (*list == '\0')
		return record_since(server, definition);
	/* Nothing tells any more what its owner could read. */
	if (json_object_get(definition, PROJECTION_RIGHTS) == NULL)
		json_object_set_new(
		    definition, EARLIER, json_pack("[s]", IDENTITY_ADMINS));
	json_object_set_new(definition, ARE_SET, json_true());
	return set_roles(server, definition, own_rights_parse(list, &why));
}

bool
projection_rights_are_external(const json_t *definition)
{
	return !object_flag(definition, ARE_SET) &&
	       projection_owner_is_trusted(
		   projection_text(definition, "maker"));
}

bool
projection_rights_are_held(const struct request *r, const json_t *definition)
{
	json_t *roles;
	bool are;

	if (identity_is_admin(r->who))
		return true;
	if (!identity_is_signed_in(r->who))
		return false;
	roles = find_roles(r->server, definition);
	are = json_array_size(roles) > 0 && holds_each(r->who, roles);
	json_decref(roles);
	return are;
}

bool
projection_rights_cover_state(const struct request *r, const json_t *definition)
{
	json_t *earlier =
	    json_object_get(definition, PROJECTION_RIGHTS) != NULL
		? json_incref(json_object_get(definition, EARLIER))
		: read_first_roles(definition);
	const bool covers = holds_each(r->who, earlier) &&
			    projection_rights_are_held(r, definition);

	json_decref(earlier);
	return covers;
}

json_t *
projection_rights_show(const struct request *r, const json_t *definition)
{
	return identity_is_operator(r->who) && !is_transient(definition)
		   ? find_roles(r->server, definition)
		   : NULL;
}

void
projection_rights_conceal(
    const struct request *r, const json_t *definition, json_t *progress)
{
	json_t *disclosed = json_object_get(progress, "disclosed");

	if (disclosed == NULL || identity_is_admin(r->who))
		return;
	json_object_del(progress, "unreadable");
	if (has_admins(json_object_get(definition, PROJECTION_RIGHTS)))
		return;
	json_object_del(progress, "buffered");
	json_object_set(progress, "at", json_object_get(disclosed, "at"));
	json_object_set(
	    progress, "position", json_object_get(disclosed, "position"));
}
