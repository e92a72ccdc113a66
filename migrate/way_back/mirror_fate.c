#include "config.h"

#include "lib/array_size.h"
#include "lib/identity.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "migrate/selection.h"
#include "migrate/switch/output.h"
#include "migrate/way_back/mirror_fate.h"
#include "migrate/way_back/peer_atom.h"
#include "store/access/defaults.h"
#include "store/access/policies.h"
#include "store/accounts/account.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/bdb/tables/switchover.h"
#include "store/events/index_name.h"
#include "store/events/link_format.h"
#include "store/events/page.h"
#include "store/settings/acl.h"
#include "store/settings/retention.h"
#include "store/write/erasure.h"
#include "store/write/target.h"

#define FIRST_PASSWORD "changeit"

static const struct {
	const char *name, *text;
} causes[CAUSES] = {
    [CAUSE_NONE] = {"", ""},
    [CAUSE_INTERNAL] = {"internal", "is one that each server keeps for itself"},
    [CAUSE_OUTPUT] = {"output",
	"has a projection's output, which the other server computes itself"},
    [CAUSE_TOO_LARGE] = {"too_large",
	"has an event that is too large for the other server, where a "
	"placeholder has its number"},
    [CAUSE_NO_HASH] = {"no_hash",
	"has a password that KurrentDB cannot check, so the account keeps the "
	"one that it had there, but never changeit; set it again here"},
    [CAUSE_OWN_LOGIN] = {"own_login",
	"is the mirror's own account, which keeps its password and rights on "
	"the other server; change them there after going back"},
    [CAUSE_ERASURE] = {"erasure",
	"records an erasure, and the other server still has the data"},
    [CAUSE_RETENTION] = {"retention",
	"has " RETENTION_MEMBER
	", which KurrentDB ignores, so those events do not expire there"},
    [CAUSE_GAP] = {"gap",
	"lacks numbers between its events, where readers of the other server "
	"get placeholders"},
    [CAUSE_BINARY] = {"binary",
	"has an event with bytes that are no text, which goes back without its "
	"metadata: HTTP cannot carry both"},
    [CAUSE_CATEGORY_ACL] = {"category_acl",
	"has $categoryAcl, which KurrentDB ignores, so those streams are open "
	"there"},
    [CAUSE_SYSTEM_ACL] = {"system_acl",
	"has a $systemStreamAcl for others than $admins, which on KurrentDB "
	"also opens accounts and $all"},
    [CAUSE_INVALID_SETTINGS] = {"invalid_settings",
	"is invalid or too large for KurrentDB, which would leave open what is "
	"closed here"},
    [CAUSE_UNKNOWN_ROLE] = {"unknown_role",
	"has an ACL with a role that only Rill knows, such as $accounts, which "
	"admits nobody on KurrentDB"},
    [CAUSE_POLICY] = {"policy",
	"changes the stream policies, which KurrentDB enforces only with a "
	"licence"},
    [CAUSE_LINK] = {"link",
	"has a link into a stream that fewer may read, which KurrentDB "
	"resolves for all readers of the link"},
    [CAUSE_OPEN_PEER] = {"open_peer",
	"is protected here, but the other server has no access control, so "
	"anyone can read it there"},
    [CAUSE_INDEX_ACL] = {"index_acl",
	"opens an index or $all to others than $admins, who on KurrentDB read "
	"all of its events, also those of closed streams"},
    [CAUSE_RENUMBERED] = {"renumbered",
	"has other event numbers on the other server, so its events go to the "
	"end of that stream"},
    [CAUSE_REFUSED] = {"refused",
	"has an event that the other server refuses, and will lack"},
    [CAUSE_FOREIGN] = {"foreign",
	"has an event on the other server that this store lacks: a foreign "
	"write, or one that was lost here"},
    [CAUSE_ROLLBACK] = {"rollback",
	"has an event that the other server once had: that was rolled back, "
	"or is another one"},
};

const char *
mirror_cause_name(enum mirror_cause cause)
{
	return causes[cause].name;
}

const char *
mirror_cause_text(enum mirror_cause cause)
{
	return causes[cause].text;
}

bool
mirror_is_rule(struct slice stream)
{
	return !name_is_meta(stream) &&
	       (slice_is(stream, DEFAULTS_STREAM) || policies_are_in(stream));
}

bool
mirror_is_shared(struct slice stream)
{
	return mirror_is_rule(stream) || name_is_account(stream) ||
	       slice_is(stream, MIRROR_LOGINS) ||
	       slice_is(stream, MIRROR_NOTIFICATIONS);
}

static bool
is_feed(struct slice stream)
{
	struct index_name index;

	return slice_is(stream, "$all") ||
	       (index_name_parse(stream, &index) && index.kind != INDEX_TAG);
}

/* KurrentDB's indexes are streams, so their ACLs go back too. */
bool
mirror_copies_stream(struct slice stream)
{
	struct slice base;

	if (!name_is_meta(stream))
		return !name_is_reserved(stream)
			   ? !slice_starts(stream, NAME_OF_USER_INDEXES)
			   : mirror_is_shared(stream) &&
				 !slice_is(stream, MIRROR_NOTIFICATIONS);
	base = name_base(stream);
	return !name_is_meta(base) &&
	       (mirror_copies_stream(base) || mirror_is_shared(base) ||
		   is_feed(base));
}

bool
mirror_copies(struct slice stream, const struct event *ev)
{
	return mirror_copies_stream(stream) &&
	       !(name_is_meta(stream) ? output_is_reset(stream, ev)
				      : output_is_stamped(ev));
}

bool
mirror_is_revival(const struct event *ev)
{
	struct json_fault fault;
	struct settings s;
	struct guid id;

	if (!settings_read(&s, ev, &fault))
		return false;
	id = target_recreate_id(s.truncate_before);
	return guid_cmp(&id, &ev->id) == 0;
}

bool
mirror_is_own_account(const struct mirror_rules *r, struct slice stream)
{
	return r->login != NULL && name_is_account(stream) &&
	       slice_is(slice_from(stream, strlen(NAME_OF_ACCOUNTS)), r->login);
}

/* The roles of a list, which is a string or an array. */
struct roles {
	struct json_iter it;
	struct json_value single;
};

static struct roles
roles_of(struct json_value list)
{
	struct roles r = {.single = list};

	json_iter_init(&r.it, list);
	return r;
}

/* *role gets what stands between the quotes. */
static bool
next_role(struct roles *r, struct slice *role)
{
	struct json_value v = r->single;

	r->single.kind = JSON_KIND_NULL;
	if (v.kind != JSON_KIND_STRING && !json_iter_next(&r->it, &v))
		return false;
	*role = v.kind == JSON_KIND_STRING ? slice(v.text.p + 1, v.text.n - 2)
					   : v.text;
	return true;
}

static bool
is_unknown(const struct mirror_rules *r, struct slice role)
{
	return json_name_is(role, ROLE_ACCOUNTS)
		   ? !r->is_peer_closed
		   : slice_starts(role, IDENTITY_TOKEN);
}

static bool
has_name(struct json_value list, struct slice wanted)
{
	struct roles roles = roles_of(list);
	struct slice role;

	while (next_role(&roles, &role))
		if (slice_eq(role, wanted))
			return true;
	return false;
}

/* Whether an ACL gives the right to a role, but $admins, that lacked it. */
static bool
widens(struct json_value acl, struct json_value before, const char *right)
{
	struct json_value list, had = {JSON_KIND_NULL, {"", 0}};
	struct roles roles;
	struct slice role;

	if (acl.kind != JSON_KIND_OBJECT || !acl_find(acl.text, right, &list))
		return false;
	if (before.kind == JSON_KIND_OBJECT)
		acl_find(before.text, right, &had);
	for (roles = roles_of(list); next_role(&roles, &role);)
		if (!json_name_is(role, IDENTITY_ADMINS) &&
		    !has_name(had, role))
			return true;
	return false;
}

static bool
has_unknown_role(const struct mirror_rules *r, struct json_value acl)
{
	struct json_value list;
	struct slice name, role;
	struct json_iter it;
	struct roles roles;

	for (json_iter_init(&it, acl); json_iter_member(&it, &name, &list);)
		for (roles = roles_of(list); next_role(&roles, &role);)
			if (is_unknown(r, role))
				return true;
	return false;
}

/* Of several causes, one that blocks counts, or else the first. */
static void
add_cause(const struct mirror_rules *r, struct mirror_verdict *v,
    enum mirror_cause cause)
{
	const bool blocks =
	    !r->is_decided[cause] && cause >= CAUSE_CATEGORY_ACL;

	if (v->fate == FATE_SENT || (blocks && v->fate != FATE_BLOCKED)) {
		v->fate = blocks ? FATE_BLOCKED : FATE_LOST;
		v->cause = cause;
	}
}

static bool
has_members(struct json_value object)
{
	struct json_value v;
	struct json_iter it;
	struct slice name;

	json_iter_init(&it, object);
	return json_iter_member(&it, &name, &v);
}

/*
 * The document that the event replaces, which the peer has had; null if there
 * is none, or it is no longer stored.
 */
static enum err
read_previous(struct txn *tx, const struct entry *entry, struct page *page,
    struct json_value *document)
{
	struct event ev = {.number = entry->event.number - 1};
	struct stream_record record;
	enum err e = ERR_NO_EVENT;

	if (ev.number >= 0 &&
	    (e = tbl_streams_get(tx, entry->stream, &record)) == ERR_OK)
		e = tbl_events_get(tx, page, record.id, &ev);
	if (e != ERR_OK || (ev.flags & EVENT_IGNORED) != 0 ||
	    !json_parse(document, ev.data, NULL))
		*document = (struct json_value){JSON_KIND_NULL, {"", 0}};
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static void
classify_settings(const struct mirror_rules *r, const struct event *ev,
    struct json_value before, struct mirror_verdict *v)
{
	static const char *const rights[] = {"$r", "$w", "$d", "$mr", "$mw"};
	struct json_value all = {JSON_KIND_NULL, {"", 0}};
	struct json_fault fault;
	size_t i;

	v->is_sent = peer_event_size(ev) <= r->max_event_bytes;
	if (!v->is_sent || !defaults_check(ev->data, &fault))
		add_cause(r, v, CAUSE_INVALID_SETTINGS);
	if (r->is_peer_rill || !json_parse(&all, ev->data, NULL) ||
	    slice_eq(all.text, before.text))
		return;
	if (has_members(json_member(all, "$categoryAcl")))
		add_cause(r, v, CAUSE_CATEGORY_ACL);
	for (i = 0; i < ARRAY_SIZE(rights); i++)
		if (widens(json_member(all, "$systemStreamAcl"),
			json_member(before, "$systemStreamAcl"), rights[i]))
			add_cause(r, v, CAUSE_SYSTEM_ACL);
	if (has_unknown_role(r, json_member(all, "$userStreamAcl")))
		add_cause(r, v, CAUSE_UNKNOWN_ROLE);
	if (has_members(json_member(all, RETENTION_MEMBER)))
		add_cause(r, v, CAUSE_RETENTION);
}

static void
classify_metadata(const struct mirror_rules *r, const struct entry *entry,
    struct json_value before, struct mirror_verdict *v)
{
	struct json_fault fault;
	struct json_value acl;
	struct settings s;

	if (!settings_read(&s, &entry->event, &fault))
		return;
	acl = (struct json_value){JSON_KIND_OBJECT, s.acl};
	if (!r->is_peer_rill && s.acl.n > 0) {
		if (is_feed(name_base(entry->stream)) &&
		    widens(acl, json_member(before, "$acl"), "$r"))
			add_cause(r, v, CAUSE_INDEX_ACL);
		if (has_unknown_role(r, acl))
			add_cause(r, v, CAUSE_UNKNOWN_ROLE);
	}
	if (settings_soft_deleted(&s) &&
	    mirror_is_own_account(r, name_base(entry->stream))) {
		add_cause(r, v, CAUSE_OWN_LOGIN);
		v->is_sent = false;
	}
}

static bool
admits_mirror(const struct mirror_rules *r, const struct account *a)
{
	bool is_admin = false;
	size_t i;

	for (i = 0; i < a->ngroups; i++)
		is_admin = is_admin || slice_is(a->groups[i], IDENTITY_ADMINS);
	return is_admin && !a->is_disabled && r->password != NULL &&
	       account_has_password(
		   a, slice_str(r->password), ACCOUNT_MIN_COST);
}

/* Every server has these from its first start on. */
static bool
is_first_login(struct slice login)
{
	return slice_is(login, ACCOUNT_ADMIN) || slice_is(login, ACCOUNT_OPS);
}

/*
 * It must not undo a password that the peer was given.  A move from a Rill
 * renumbers the first event, but keeps the id that is made of its stream's
 * name.
 */
static bool
is_untouched(const struct account *a, const struct entry *entry)
{
	struct guid first;

	guid_from_name(&first, entry->stream);
	return (a->mark.number == 0 ||
		   guid_cmp(&entry->event.id, &first) == 0) &&
	       is_first_login(a->login) &&
	       account_has_password(
		   a, slice_str(FIRST_PASSWORD), ACCOUNT_MIN_COST);
}

/* A past state of an account is sent only if that does no harm. */
static enum err
classify_account(struct txn *tx, const struct mirror_rules *r,
    const struct entry *entry, struct mirror_verdict *v)
{
	const struct event *ev = &entry->event;
	enum mirror_cause cause = CAUSE_NONE;
	struct stream_record record;
	struct account *a = NULL;
	enum err e = tbl_streams_get(tx, entry->stream, &record);
	const bool is_current = e == ERR_OK && ev->number == record.last &&
				!settings_soft_deleted(&record.settings);

	if (e != ERR_OK)
		return e;
	if (account_parse(&a,
		slice_from(entry->stream, strlen(NAME_OF_ACCOUNTS)),
		ev) != ERR_OK)
		a = NULL;
	if (a != NULL && is_untouched(a, entry))
		cause = CAUSE_INTERNAL;
	else if (mirror_is_own_account(r, entry->stream))
		cause = a != NULL && admits_mirror(r, a) ? CAUSE_NONE
							 : CAUSE_OWN_LOGIN;
	else if (a != NULL && a->kurrentdb_hash.n == 0)
		cause = CAUSE_NO_HASH;
	account_free(&a);
	if (cause == CAUSE_INTERNAL ||
	    (!is_current &&
		(cause != CAUSE_NONE || ev->position < r->backlog_end)))
		*v = (struct mirror_verdict){
		    FATE_SKIPPED, CAUSE_INTERNAL, false};
	else if (cause != CAUSE_NONE)
		*v = (struct mirror_verdict){
		    FATE_LOST, cause, cause == CAUSE_NO_HASH};
	return ERR_OK;
}

/* The list points into the record, or into the transaction's defaults. */
static enum err
find_readers(struct txn *tx, struct slice stream, struct stream_record *record,
    struct json_value *list)
{
	const bool is_meta = name_is_meta(stream);
	const struct slice base = is_meta ? name_base(stream) : stream;
	const char *right = is_meta ? "$mr" : "$r";
	const struct defaults *defaults;
	enum err e = tbl_streams_get(tx, base, record);

	if (e == ERR_OK && acl_find(record->settings.acl, right, list))
		return ERR_OK;
	if ((e != ERR_OK && e != ERR_NO_STREAM) ||
	    (e = defaults_get(tx, &defaults)) != ERR_OK)
		return e;
	if (defaults_find(defaults, base, right, list) == DEFAULTS_NONE)
		*list = (struct json_value){JSON_KIND_STRING,
		    slice_str(name_is_system(base) ? "\"" IDENTITY_ADMINS "\""
						   : "\"" ROLE_EVERYBODY "\"")};
	return ERR_OK;
}

static bool
admits(struct json_value list, struct slice wanted)
{
	struct roles roles = roles_of(list);
	struct slice role;

	while (next_role(&roles, &role))
		if (slice_eq(role, wanted) ||
		    json_name_is(role, ROLE_EVERYBODY) ||
		    (json_name_is(role, ROLE_ACCOUNTS) &&
			!json_name_is(wanted, ROLE_EVERYBODY)))
			return true;
	return json_name_is(wanted, IDENTITY_ADMINS);
}

enum err
mirror_check_link(struct txn *tx, struct slice stream, const struct event *ev,
    struct slice *target, bool *opens)
{
	struct stream_record of_link, of_target;
	struct json_value link_readers, target_readers;
	struct slice role;
	struct roles roles;
	const char *why;
	int64_t number;
	enum err e;

	*opens = false;
	if (!link_parse_leniently(ev, &number, target) ||
	    !name_check(*target, &why))
		return ERR_OK;
	if ((e = find_readers(tx, stream, &of_link, &link_readers)) != ERR_OK ||
	    (e = find_readers(tx, *target, &of_target, &target_readers)) !=
		ERR_OK)
		return e;
	for (roles = roles_of(link_readers);
	     !*opens && next_role(&roles, &role);)
		*opens = !admits(target_readers, role);
	return ERR_OK;
}

/* What the peer had at the switch leaves it no more open than it was. */
static enum err
classify_rule(struct txn *tx, const struct mirror_rules *r,
    const struct entry *entry, struct json_value before,
    struct mirror_verdict *v)
{
	struct switchover s;
	const enum err e = tbl_switchover_get(tx, &s);

	if (e != ERR_OK ||
	    (!r->is_filling && entry->event.position < s.opened_at))
		return e;
	if (slice_is(entry->stream, DEFAULTS_STREAM))
		classify_settings(r, &entry->event, before, v);
	else if (!r->is_peer_rill)
		add_cause(r, v, CAUSE_POLICY);
	return ERR_OK;
}

/* For a rule, or metadata. */
static enum err
classify_document(struct txn *tx, const struct mirror_rules *r,
    const struct entry *entry, struct mirror_verdict *v)
{
	struct page *page = page_new();
	struct json_value before;
	enum err e = read_previous(tx, entry, page, &before);

	if (e == ERR_OK && name_is_meta(entry->stream))
		classify_metadata(r, entry, before, v);
	else if (e == ERR_OK)
		e = classify_rule(tx, r, entry, before, v);
	page_free(&page);
	return e;
}

static bool
is_erasure(const struct mirror_rules *r, const struct entry *entry)
{
	return slice_is(entry->stream, ERASURE_STREAM) &&
	       slice_is(entry->event.type, ERASURE_COMPLETED) &&
	       !(r->is_filling && entry->event.position < r->backlog_end);
}

enum err
mirror_classify(struct txn *tx, const struct mirror_rules *r,
    const struct entry *entry, struct mirror_verdict *v)
{
	const struct slice stream = entry->stream;
	const struct event *ev = &entry->event;
	bool is_output = false, opens = false;
	struct slice target;
	enum err e = ERR_OK;

	*v = (struct mirror_verdict){FATE_SKIPPED, CAUSE_INTERNAL, false};
	if (is_erasure(r, entry))
		*v = (struct mirror_verdict){FATE_LOST, CAUSE_ERASURE, false};
	if (!mirror_copies_stream(stream) ||
	    (slice_is(stream, MIRROR_LOGINS) && is_first_login(ev->data)))
		return ERR_OK;
	v->cause = CAUSE_OUTPUT;
	if (name_is_meta(stream))
		is_output = output_is_reset(stream, ev);
	else
		e = output_check_ours(tx, stream, ev, &is_output);
	if (e != ERR_OK || is_output)
		return e;
	*v = (struct mirror_verdict){FATE_SENT, CAUSE_NONE, true};
	if (ev->number == EVENT_NUMBER_TOMB && mirror_is_own_account(r, stream))
		*v = (struct mirror_verdict){FATE_LOST, CAUSE_OWN_LOGIN, false};
	if (ev->number == EVENT_NUMBER_TOMB)
		return ERR_OK;
	if (name_is_account(stream))
		return classify_account(tx, r, entry, v);
	if (mirror_is_rule(stream) || name_is_meta(stream))
		e = classify_document(tx, r, entry, v);
	if (peer_event_size(ev) > r->max_event_bytes)
		add_cause(r, v, CAUSE_TOO_LARGE);
	if (r->is_atom && peer_atom_drops_metadata(ev))
		add_cause(r, v, CAUSE_BINARY);
	if (e == ERR_OK && !r->is_peer_rill)
		e = mirror_check_link(tx, stream, ev, &target, &opens);
	if (opens)
		add_cause(r, v, CAUSE_LINK);
	return e;
}
