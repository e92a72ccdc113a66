#include "config.h"

#include "lib/buf.h"
#include "lib/identity.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "store/access/login_conflict.h"
#include "store/access/own_rights.h"
#include "store/access/projections.h"
#include "store/access/stream_sets.h"
#include "store/bdb/tables/streams.h"
#include "store/read/stream.h"

#define LINK_TARGETS NAME_OF_STATES "$links-" /* and a run */

typedef enum err check_f(struct txn *, const struct identity *, struct slice);

static enum err
check_each(struct txn *tx, const struct identity *who, struct json_value names,
    check_f *check)
{
	struct json_value v;
	struct json_iter it;
	enum err e = ERR_OK;

	json_iter_init(&it, names);
	while (e == ERR_OK && json_iter_next(&it, &v)) {
		struct buf name = {0};

		if (v.kind != JSON_KIND_STRING || slice_is(v.text, "\"\""))
			return ERR_DENIED;
		json_unescape(&name, v.text);
		e = buf_failed(&name) ? ERR_NO_MEMORY
				      : check(tx, who, buf_slice(&name));
		buf_fini(&name);
	}
	return e;
}

static bool
is_true(struct json_value object, const char *member)
{
	return slice_is(json_member(object, member).text, "true");
}

static bool
has_elements(struct json_value array)
{
	struct json_value v;
	struct json_iter it;

	json_iter_init(&it, array);
	return json_iter_next(&it, &v);
}

/* Whether it is a fromAll() that is given only the events of some types. */
static bool
selects_by_type(struct json_value sources)
{
	struct json_value types = json_member(sources, "events");

	return has_elements(types) &&
	       slice_find(types.text, '*') == types.text.n &&
	       is_true(sources, "allStreams") &&
	       !is_true(json_member(sources, "options"),
		   "handlesDeletedNotifications");
}

static enum err
check_sources(
    struct txn *tx, const struct identity *who, struct json_value sources)
{
	struct json_value streams = json_member(sources, "streams"),
			  categories = json_member(sources, "categories");
	enum err e;

	/* A source that names none may have replaced one that read anything. */
	if (is_true(sources, "allStreams") ||
	    (!has_elements(streams) && !has_elements(categories)))
		e = access_set_ordinary(tx, who);
	else if ((e = check_each(tx, who, streams, access_set_feed)) == ERR_OK)
		e = check_each(tx, who, categories, access_set_category);
	if ((e == ERR_DENIED || e == ERR_TOO_LARGE) && selects_by_type(sources))
		e = check_each(
		    tx, who, json_member(sources, "events"), access_set_type);
	return e == ERR_TOO_LARGE ? ERR_DENIED : e;
}

static enum err
check_targets(struct txn *tx, const struct identity *who, struct slice text)
{
	struct json_value targets;
	enum err e;

	if (!json_parse(&targets, text, NULL) || is_true(targets, "isUnknown"))
		return ERR_DENIED;
	e = check_each(
	    tx, who, json_member(targets, "streams"), access_set_feed);
	if (e == ERR_OK)
		e = check_each(tx, who, json_member(targets, "categories"),
		    access_set_category);
	if (e == ERR_OK && is_true(targets, "dashless"))
		e = access_set_dashless(tx, who);
	if (e == ERR_OK && is_true(targets, "allStreams"))
		e = access_set_ordinary(tx, who);
	return e == ERR_TOO_LARGE ? ERR_DENIED : e;
}

/* What a run has read through links: see projector/link_targets.mjs. */
static enum err
check_links(struct txn *tx, const struct identity *who, struct json_value run)
{
	struct buf name = {0};
	struct stream s;
	struct page *pg;
	enum err e;

	if (run.kind != JSON_KIND_STRING)
		return ERR_OK;
	buf_add_str(&name, LINK_TARGETS);
	json_unescape(&name, run.text);
	e = buf_failed(&name) ? ERR_NO_MEMORY
			      : stream_lookup(tx, buf_slice(&name), &s);
	if (e == ERR_OK) {
		pg = page_new();
		if ((e = stream_event(tx, &s, s.last, pg)) == ERR_OK)
			e = check_targets(
			    tx, who, page_entry(pg, 0)->event.data);
		page_free(&pg);
	}
	buf_fini(&name);
	if (e == ERR_NO_EVENT || e == ERR_DELETED)
		return ERR_DENIED;
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

struct json_value
projection_access_sources(const struct json_value *definition)
{
	struct json_value v = json_member(*definition, "definition");

	if (v.kind != JSON_KIND_OBJECT)
		v = json_member(*definition, "sourceDefinition");
	return v.kind == JSON_KIND_OBJECT
		   ? v
		   : json_member(json_member(*definition, "moved"), "sources");
}

enum err
projection_access_check(
    struct txn *tx, const struct identity *who, struct slice text)
{
	struct json_value definition, earlier;
	struct json_iter it;
	enum err e;

	if (!json_parse(&definition, text, NULL))
		return ERR_DENIED;
	e = check_sources(tx, who, projection_access_sources(&definition));
	json_iter_init(&it, json_member(definition, "earlierSources"));
	while (e == ERR_OK && json_iter_next(&it, &earlier))
		e = check_sources(tx, who, earlier);
	return e == ERR_OK
		   ? check_links(tx, who, json_member(definition, "run"))
		   : e;
}

/* A check_f. */
static enum err
check_role(struct txn *tx, const struct identity *who, struct slice role)
{
	(void)tx;
	return own_rights_is_holder(who, role) ? ERR_OK : ERR_DENIED;
}

/* A login_visit_f.  ERR_TAKEN: there is or was such an account. */
static enum err
check_unused(struct txn *tx, void *arg, struct slice stream,
    const struct stream_record *r)
{
	(void)tx;
	(void)arg;
	(void)stream;
	return r->last < 0 && !r->is_deleted ? ERR_OK : ERR_TAKEN;
}

/*
 * A check_f.  Nobody keeps a role from a token or a proxy that names an
 * account, so it is not demanded.
 */
static enum err
check_external_role(
    struct txn *tx, const struct identity *who, struct slice role)
{
	struct buf name = {0};
	enum err e;

	if (own_rights_is_holder(who, role))
		return ERR_OK;
	if (role.n > NAME_MAX_LOGIN || role.p[0] == '$')
		return ERR_DENIED;
	buf_add_str(&name, NAME_OF_ACCOUNTS);
	buf_add_slice(&name, role);
	e = buf_failed(&name)
		? ERR_NO_MEMORY
		: login_conflict_each(tx, buf_slice(&name), check_unused, NULL);
	buf_fini(&name);
	if (e == ERR_OK)
		return ERR_DENIED;
	return e == ERR_TAKEN ? ERR_OK : e;
}

/*
 * Without "rights" it runs with its owner's current roles, so only the owner is
 * known to hold them.  "runAs" has those of the start: "login; group, group".
 */
static enum err
check_owner(
    struct txn *tx, const struct identity *who, struct json_value definition)
{
	const struct json_value run_as = json_member(definition, "runAs");
	check_f *check =
	    slice_starts(json_member(definition, "maker").text, "\"$trusted;")
		? check_external_role
		: check_role;
	struct buf text = {0};
	struct slice rest, role;
	enum err e;

	if (run_as.kind != JSON_KIND_STRING || !identity_is_signed_in(who))
		return ERR_DENIED;
	json_unescape(&text, run_as.text);
	rest = buf_failed(&text) ? slice("", 0) : buf_slice(&text);
	role = slice_take(&rest, ';');
	e = slice_eq(role, identity_login(who)) ? check_role(tx, who, role)
						: ERR_DENIED;
	while (e == ERR_OK && rest.p != NULL)
		if ((role = slice_trim(slice_take(&rest, ','))).n > 0)
			e = check(tx, who, role);
	buf_fini(&text);
	return e;
}

enum err
projection_access_check_rights(struct txn *tx, const struct identity *who,
    const struct json_value *definition)
{
	const struct json_value roles = json_member(*definition, "rights");
	enum err e;

	if (roles.kind != JSON_KIND_ARRAY)
		return check_owner(tx, who, *definition);
	if (!has_elements(roles))
		return ERR_DENIED;
	if ((e = check_each(tx, who, roles, check_role)) != ERR_OK)
		return e;
	return check_each(
	    tx, who, json_member(*definition, "earlierRights"), check_role);
}
