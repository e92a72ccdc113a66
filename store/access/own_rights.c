#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/identity.h"
#include "lib/json/json.h"
#include "store/access/access.h"
#include "store/access/defaults.h"
#include "store/access/own_rights.h"
#include "store/access/policies.h"
#include "store/bdb/tables/acl_history.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/read/stream.h"
#include "store/read/view.h"

#define MAX_LIST  4000 /* bytes */
#define MAX_ROLES 260  /* in a list */

#define OPEN_ACL "{\"$r\":\"$all\",\"$mr\":\"$all\"}"

/* No account can have it, so it adds no right but that of being signed in. */
#define LOGIN "$background"

static bool
is_role(struct slice name)
{
	static const char *const built_in[] = {
	    IDENTITY_ADMINS, IDENTITY_OPS, "$accounts", "$all"};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(built_in); i++)
		if (slice_is(name, built_in[i]))
			return true;
	return name.n > 0 &&
	       (name.p[0] != '$' || identity_is_token_name(name)) &&
	       json_utf8_valid(name);
}

json_t *
own_rights_parse(const char *list, const char **why)
{
	struct slice rest = slice_str(list), role;
	json_t *roles = json_array();
	int tokens = 0;

	*why = NULL;
	while (*why == NULL && rest.p != NULL)
		if (rest.n > MAX_LIST || json_array_size(roles) == MAX_ROLES)
			*why = "There can be at most 260 roles, in 4000 bytes.";
		else if (!is_role(role = slice_trim(slice_take(&rest, ','))))
			*why = "Roles are logins, groups, $admins, $ops, "
			       "$accounts or $all, with commas between them.";
		else if (identity_is_token_name(role) && ++tokens > 1)
			*why = "Only one of the roles can be a token's login.";
		else
			json_array_append_new(
			    roles, json_stringn(role.p, role.n));
	if (*why == NULL)
		return roles;
	json_decref(roles);
	return NULL;
}

json_t *
own_rights_roles_of(const struct identity *who)
{
	struct slice role;
	json_t *roles;
	size_t at = 0;

	if (identity_is_admin(who))
		return json_pack("[s]", IDENTITY_ADMINS);
	roles = json_array();
	while (identity_next_role(who, &at, &role))
		json_array_append_new(roles, json_stringn(role.p, role.n));
	return roles;
}

bool
own_rights_is_holder(const struct identity *who, struct slice role)
{
	return identity_is_signed_in(who) &&
	       (slice_is(role, "$all") || slice_is(role, "$accounts") ||
		   identity_has_exact_role(who, role));
}

/* A token's name counts only as a login. */
enum err
own_rights_init(struct own_rights *r, const json_t *roles, uint64_t since)
{
	struct slice *groups =
	    xcalloc(json_array_size(roles) + 1, sizeof(*groups));
	struct identity_parts parts = {
	    .login = slice_str(LOGIN), .groups = groups};
	const char *role;
	enum err e;

	*r = (struct own_rights){.since = since};
	while ((role = json_string_value(
		    json_array_get(roles, parts.ngroups))) != NULL) {
		groups[parts.ngroups++] = slice_str(role);
		if (identity_is_token_name(slice_str(role)))
			parts.login = slice_str(role);
	}
	e = identity_new(&r->who, &parts);
	free(groups);
	return e;
}

void
own_rights_fini(struct own_rights *r)
{
	identity_free(&r->who);
}

static enum err
check_now(struct txn *tx, const struct own_rights *r, struct slice name)
{
	struct stream unused;
	const enum err e = access_lookup_stored(tx, r->who, name, &unused);

	return e == ERR_NO_STREAM || e == ERR_DELETED ? ERR_OK : e;
}

/* ERR_NO_EVENT: nothing is left of it. */
static enum err
find_scavenged(struct txn *tx, uint64_t id, int64_t number, struct acl_span *s)
{
	const enum err e = tbl_acl_history_find(tx, id, number, s);

	return e == ERR_UNAVAILABLE ? ERR_NO_EVENT : e;
}

/* ERR_DENIED: the stream had no event yet, so its $acl closed nothing. */
static enum err
check_had_event(struct txn *tx, struct slice name, uint64_t position)
{
	struct stream_record r;
	struct acl_span span;
	uint64_t first;
	enum err e;

	if (slice_is(name, "$all") || name_is_meta(name))
		return ERR_OK;
	if ((e = tbl_streams_get(tx, name, &r)) != ERR_OK)
		return e == ERR_NO_STREAM ? ERR_DENIED : e;
	if (r.first > 0) {
		if ((e = find_scavenged(tx, r.id, 0, &span)) != ERR_OK)
			return e == ERR_NO_EVENT ? ERR_OK : e;
		return span.position > position ? ERR_DENIED : ERR_OK;
	}
	e = tbl_events_locate(tx, r.id, &r.first, &first);
	return e == ERR_NO_EVENT || (e == ERR_OK && first > position)
		   ? ERR_DENIED
		   : e;
}

/* Read the metadata with the event's number; the $acl points into the page. */
static enum err
read_acl(struct txn *tx, uint64_t meta_id, struct page *pg, struct event *ev,
    struct slice *acl)
{
	struct settings s = {.acl = slice("", 0)};
	struct json_fault fault;
	enum err e;

	page_reset(pg);
	if ((e = tbl_events_get(tx, pg, meta_id, ev)) == ERR_OK)
		settings_read_leniently(&s, ev, &fault);
	*acl = s.acl;
	return e;
}

/*
 * Go back to the metadata that a span has replaced.  first becomes -1 if there
 * was none, or if nothing is known of it.
 */
static enum err
read_replaced(
    struct txn *tx, uint64_t meta_id, struct page *pg, struct acl_span *s)
{
	struct event ev = {.number = --s->first};
	enum err e;

	s->acl = slice("", 0);
	if (ev.number < 0)
		return ERR_OK;
	if ((e = read_acl(tx, meta_id, pg, &ev, &s->acl)) == ERR_OK)
		s->position = ev.position;
	if (e != ERR_NO_EVENT ||
	    (e = find_scavenged(tx, meta_id, s->first, s)) != ERR_NO_EVENT)
		return e;
	s->first = -1;
	s->acl = slice_str(OPEN_ACL);
	return ERR_OK;
}

/* Check by each $acl that has been replaced since.  ERR_DENIED: none admits. */
static enum err
check_replaced(struct txn *tx, const struct own_rights *r, struct slice name,
    struct page *pg)
{
	char raw[STREAM_MAX_META_NAME];
	struct stream_record meta;
	struct acl_span s;
	enum err e = tbl_streams_get(
	    tx, name_is_meta(name) ? name : name_meta(raw, name), &meta);

	if (e != ERR_OK)
		return e == ERR_NO_STREAM ? ERR_DENIED : e;
	s.first = meta.last;
	if (meta.last < 0 || (e = tbl_events_position(tx, meta.id, meta.last,
				  &s.position)) != ERR_OK)
		return meta.last < 0 || e == ERR_NO_EVENT ? ERR_DENIED : e;
	do {
		if (s.position < r->since)
			return ERR_DENIED;
		if ((e = check_had_event(tx, name, s.position)) != ERR_OK ||
		    (e = read_replaced(tx, meta.id, pg, &s)) != ERR_OK)
			return e;
		e = access_check(tx, &(struct access_subject){name, s.acl},
		    r->who, ACCESS_READ);
	} while (e == ERR_DENIED && s.first >= 0);
	return e;
}

struct inquiry {
	struct txn *tx;
	const struct own_rights *rights;
	struct own_question *questions;
	size_t n;
	struct own_question all; /* about $all */
	struct page *page;
};

static enum err
reconsider(struct inquiry *in, struct own_question *q)
{
	enum err e;

	if (q->right != OWN_RIGHT_NEVER_HELD)
		return ERR_OK;
	if ((e = check_now(in->tx, in->rights, q->stream)) == ERR_DENIED)
		e = check_replaced(in->tx, in->rights, q->stream, in->page);
	if (e == ERR_OK)
		q->right = OWN_RIGHT_LOST;
	return e == ERR_DENIED ? ERR_OK : e;
}

/* Find what was open under the defaults and policies that are seen now. */
static enum err
reconsider_all(struct inquiry *in)
{
	size_t i;
	enum err e = reconsider(in, &in->all);

	for (i = 0; i < in->n && e == ERR_OK; i++)
		e = reconsider(in, &in->questions[i]);
	return e;
}

static enum err
look_before_changes(struct inquiry *in, const char *stream)
{
	struct stream_record r;
	uint64_t position;
	int64_t number;
	enum err e = tbl_streams_get(in->tx, slice_str(stream), &r);

	if (e != ERR_OK)
		return e == ERR_NO_STREAM ? ERR_OK : e;
	for (number = r.last; number >= r.first && e == ERR_OK; number--) {
		e = tbl_events_position(in->tx, r.id, number, &position);
		if (e != ERR_OK || position < in->rights->since)
			break;
		if ((e = defaults_rewind(in->tx, position)) == ERR_OK)
			e = reconsider_all(in);
	}
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
find_lost(struct inquiry *in)
{
	static const char *const streams[] = {
	    DEFAULTS_STREAM, POLICIES_STREAM, POLICIES_MODE_STREAM};
	size_t i;
	enum err e;

	in->page = page_new();
	e = reconsider_all(in);
	for (i = 0; i < ARRAY_SIZE(streams) && e == ERR_OK; i++)
		e = look_before_changes(in, streams[i]);
	page_free(&in->page);
	for (i = 0; i < in->n && in->all.right == OWN_RIGHT_LOST; i++)
		if (in->questions[i].right == OWN_RIGHT_NEVER_HELD &&
		    !view_needs_right(in->questions[i].stream))
			in->questions[i].right = OWN_RIGHT_LOST;
	defaults_forget_if(in->tx, slice_str(DEFAULTS_STREAM));
	return e;
}

static enum err
answer_for_now(struct inquiry *in, struct own_question *q)
{
	const enum err e =
	    in->all.right == OWN_RIGHT_HELD && !view_needs_right(q->stream)
		? ERR_OK
		: check_now(in->tx, in->rights, q->stream);

	q->right = e == ERR_OK ? OWN_RIGHT_HELD : OWN_RIGHT_NEVER_HELD;
	return e == ERR_DENIED ? ERR_OK : e;
}

enum err
own_rights_judge(struct txn *tx, const struct own_rights *r,
    struct own_question *questions, size_t n)
{
	struct inquiry in = {.tx = tx,
	    .rights = r,
	    .questions = questions,
	    .n = n,
	    .all = {slice_str("$all"), OWN_RIGHT_NEVER_HELD}};
	bool is_any_closed = false;
	size_t i;
	enum err e = answer_for_now(&in, &in.all);

	for (i = 0; i < n && e == ERR_OK; i++) {
		e = answer_for_now(&in, &questions[i]);
		is_any_closed |= questions[i].right != OWN_RIGHT_HELD;
	}
	return e == ERR_OK && is_any_closed ? find_lost(&in) : e;
}

/* Of a stream with an $acl, check_had_event() needs to know where it began. */
enum err
own_rights_remember_first(
    struct txn *tx, struct slice stream, const struct stream_record *r)
{
	struct event ev = {.number = r->first};
	struct slice acl = slice("", 0);
	struct page *pg = NULL;
	enum err e;

	if (name_is_meta(stream))
		e = read_acl(tx, r->id, pg = page_new(), &ev, &acl);
	else if (r->first == 0 && r->settings.acl.n > 0)
		e = tbl_events_position(tx, r->id, 0, &ev.position);
	else
		return ERR_OK;
	if (e == ERR_OK)
		e = tbl_acl_history_add(tx, r->id, &ev, acl);
	page_free(&pg);
	/* A damaged table of indexes must not stop a scavenge. */
	return e == ERR_UNAVAILABLE || e == ERR_CORRUPT ? ERR_OK : e;
}
