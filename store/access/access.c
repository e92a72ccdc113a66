#include "config.h"

#include <jansson.h>
#include <stdlib.h>

#include "lib/buf.h"
#include "lib/identity.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "store/access/access.h"
#include "store/access/case_sensitivity.h"
#include "store/access/defaults.h"
#include "store/access/policies.h"
#include "store/access/result_streams.h"
#include "store/bdb/tables/streams.h"
#include "store/events/index_name.h"
#include "store/events/name.h"
#include "store/events/page.h"
#include "store/events/tag.h"
#include "store/events/tag_rule.h"
#include "store/index/settings.h"
#include "store/read/stream.h"
#include "store/settings/acl.h"

#define EVERYBODY  "$all"      /* as a role */
#define SIGNED_IN  "$accounts" /* likewise */
#define EVERYTHING "$all"      /* as a stream */

/* Set once, before the process has threads that ask. */
static bool follows_kurrentdb;

/* The list of roles that decides about a right. */
struct rule {
	struct json_value list; /* borrowed until the transaction's end */
	const char *otherwise;  /* if there is no list: the only role that has
				   the right */
	enum access_source source;
	struct slice tag; /* if set, rule_apply() has yet to find the list */
	bool is_under_policy; /* the policy must admit a caller, too */
	struct policy_match policy;
	bool is_unknown; /* an event that it depends on is damaged */
};

void
access_follow_kurrentdb(bool follows)
{
	follows_kurrentdb = follows;
}

static enum access_source
source_of(enum defaults_of of)
{
	switch (of) {
	case DEFAULTS_OF_CATEGORY:
		return ACCESS_OF_CATEGORY;
	case DEFAULTS_OF_KIND:
		return ACCESS_OF_KIND;
	case DEFAULTS_NONE:
		break;
	}
	return ACCESS_BUILT_IN;
}

/* Whether a name is that of an index, and not of a stream that is older. */
static enum err
look_for_index(
    struct txn *tx, struct slice name, struct index_name *index, bool *is)
{
	struct stream_record record;
	enum err e;

	*is = name_is_system(name) && index_name_parse(name, index);
	if (!*is)
		return ERR_OK;
	if ((e = tbl_streams_get(tx, name, &record)) == ERR_OK)
		*is = record.last == EVENT_NUMBER_NONE && !record.is_deleted;
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

/*
 * Everybody may read an index, unless its category or its tag is closed to
 * them. Where nothing else is said here, it is a system stream.
 */
static enum err
find_rule_of_index(struct rule *rule, struct txn *tx,
    const struct index_name *index, const char *right)
{
	const struct defaults *defaults;
	enum err e;

	rule->otherwise = EVERYBODY;
	if (index->kind == INDEX_TAG)
		rule->tag = index->of;
	if (index->kind != INDEX_CATEGORY &&
	    index->kind != INDEX_CATEGORY_STREAMS)
		return ERR_OK;
	e = defaults_get(tx, &defaults);
	if (e == ERR_OK &&
	    defaults_find_of_category(defaults, index->of, right, &rule->list))
		rule->source = ACCESS_OF_CATEGORY;
	return e;
}

static bool
is_trusted(struct slice base)
{
	return name_is_trusted(base) || slice_is(base, CASE_SENSITIVITY_STREAM);
}

/*
 * The defaults in $settings open neither $all nor what the server trusts: who
 * may read or write all system streams could read what other streams close to
 * him, or act as anybody.  KurrentDB does let them open $all.
 */
static bool
has_no_defaults(struct slice base)
{
	return is_trusted(base) || policies_are_in(base) ||
	       (slice_is(base, EVERYTHING) && !follows_kurrentdb);
}

static enum err
find_default(
    struct rule *rule, struct txn *tx, struct slice base, const char *name)
{
	const struct defaults *defaults;
	enum err e;

	if (has_no_defaults(base))
		return ERR_OK;
	if ((e = defaults_get(tx, &defaults)) == ERR_OK)
		rule->source =
		    source_of(defaults_find(defaults, base, name, &rule->list));
	return e;
}

/*
 * A policy replaces the lists, but opens nothing that the server trusts.  Like
 * a key's member of $tagAcl, a rule that names the key of a tag decides alone.
 */
static enum err
apply_policies(
    struct rule *rule, struct txn *tx, struct slice base, const char *right)
{
	const struct policies *policies;
	struct policy_match match;
	enum err e = defaults_get_policies(tx, &policies);

	if (policies == NULL || rule->source >= ACCESS_SERVER)
		return e;
	match = policy_rules_match(policies->rules, base, right);
	if (!policies->keeps_acls && is_trusted(base))
		*rule = (struct rule){.otherwise = IDENTITY_ADMINS};
	else if (!policies->keeps_acls)
		*rule = (struct rule){.otherwise = EVERYBODY,
		    .source = ACCESS_OF_POLICY,
		    .tag = match.prefix.n > strlen(index_name_prefix(INDEX_TAG))
			       ? slice("", 0)
			       : rule->tag};
	rule->is_under_policy = true;
	rule->policy = match;
	return ERR_OK;
}

/* The list in a stream's own $acl, unless policies replace it. */
static enum err
find_own_list(
    struct rule *rule, struct txn *tx, struct slice acl, const char *right)
{
	const struct policies *policies;
	enum err e = defaults_get_policies(tx, &policies);

	if ((policies == NULL || policies->keeps_acls) &&
	    acl_find(acl, right, &rule->list))
		rule->source = ACCESS_OF_STREAM;
	return e;
}

/* Pass on the outcome of finding a rule; after damage it admits only $admins.
 */
static enum err
note_damage(struct rule *rule, enum err e)
{
	if (e != ERR_CORRUPT)
		return e;
	if (rule->source < ACCESS_SERVER)
		*rule = (struct rule){
		    .otherwise = IDENTITY_ADMINS, .is_unknown = true};
	return ERR_OK;
}

/*
 * Who may read or write a metastream is decided by its base stream's lists for
 * the metadata.
 */
static enum err
rule_init(struct rule *rule, struct txn *tx, const struct access_subject *s,
    enum access_right right)
{
	static const char *const own[] = {"$r", "$w", "$d"};
	static const char *const meta[] = {"$mr", "$mw", NULL};
	bool is_meta = name_is_meta(s->name), is_index;
	struct slice base = is_meta ? name_base(s->name) : s->name;
	const char *name = is_meta ? meta[right] : own[right];
	struct index_name index;
	enum err e;

	*rule = (struct rule){
	    .otherwise = name_is_system(base) ? IDENTITY_ADMINS : EVERYBODY};
	if ((e = look_for_index(tx, base, &index, &is_index)) != ERR_OK)
		return e;
	if (slice_is(base, NAME_OF_AUDIT_LOG))
		rule->source =
		    right == ACCESS_READ ? ACCESS_BUILT_IN : ACCESS_SERVER;
	else if (name == NULL || (right != ACCESS_READ && !is_meta &&
				     (is_index || slice_is(base, EVERYTHING))))
		rule->source = ACCESS_NOBODY;
	else if (name_is_of_connector(base))
		return ERR_OK;
	else if ((e = find_own_list(rule, tx, s->acl, name)) == ERR_OK &&
		 rule->source != ACCESS_OF_STREAM)
		e = is_index && right == ACCESS_READ
			? find_rule_of_index(rule, tx, &index, name)
			: find_default(rule, tx, base, name);
	return note_damage(
	    rule, e == ERR_OK ? apply_policies(rule, tx, base, name) : e);
}

/*
 * Decides about one role of a list, given as it stands between its quotes in
 * the JSON text.
 */
typedef bool role_f(const void *arg, struct slice raw);

static bool
role_passes(struct json_value role, role_f *passes, const void *arg)
{
	return passes(arg, slice(role.text.p + 1, role.text.n - 2));
}

static bool
any_role(const struct rule *rule, role_f *passes, const void *arg)
{
	struct json_value role;
	struct json_iter it;

	if (rule->list.text.n == 0)
		return passes(arg, slice_str(rule->otherwise));
	if (rule->list.kind == JSON_KIND_STRING)
		return role_passes(rule->list, passes, arg);
	json_iter_init(&it, rule->list);
	while (json_iter_next(&it, &role))
		if (role_passes(role, passes, arg))
			return true;
	return false;
}

static bool
is_everybody(const void *arg, struct slice raw)
{
	(void)arg;
	return json_says(raw, slice_str(EVERYBODY));
}

/* How a role of a list is compared with those of a caller. */
struct comparison {
	const struct identity *who;
	bool (*says)(struct slice raw, struct slice role);
};

/* To an issuer, names that differ in case are different users. */
static bool
is_of(const void *arg, struct slice raw)
{
	const struct comparison *c = arg;
	struct slice role;
	size_t at = 0;

	if (identity_is_signed_in(c->who) && c->says(raw, slice_str(SIGNED_IN)))
		return true;
	while (identity_next_role(c->who, &at, &role))
		if (identity_is_token_name(role) ? json_says(raw, role)
						 : c->says(raw, role))
			return true;
	return false;
}

static bool
rule_is_public(const struct rule *rule)
{
	return !rule->is_under_policy && any_role(rule, is_everybody, NULL);
}

/* The store's setting is read only if a name differs in nothing but case. */
static enum err
rule_check(const struct rule *rule, struct txn *tx, const struct identity *who)
{
	bool are_exact;
	enum err e;

	if (rule->source == ACCESS_NOBODY || identity_is_barred(who))
		return ERR_DENIED;
	if (rule->source == ACCESS_SERVER && !identity_is_server(who))
		return ERR_DENIED;
	if (identity_is_server(who) || identity_is_admin(who))
		return ERR_OK;
	if (rule->is_unknown)
		return ERR_CORRUPT;
	if (rule->is_under_policy && !policy_admits(&rule->policy, who))
		return ERR_DENIED;
	if (any_role(rule, is_everybody, NULL) ||
	    any_role(rule, is_of, &(struct comparison){who, json_says}))
		return ERR_OK;
	if (!any_role(
		rule, is_of, &(struct comparison){who, json_says_in_any_case}))
		return ERR_DENIED;
	e = case_sensitivity_get(tx, &are_exact);
	return e == ERR_OK && are_exact ? ERR_DENIED : e;
}

/* Several lists that must all admit a caller. */
struct requirements {
	struct txn *tx;
	const struct identity *who;
	const struct defaults *defaults; /* NULL where policies replace them */
	const struct policies *policies;
	struct slice separator; /* that follows a category in a name */
	struct rule strictest;  /* one that denies, else a non-public one */
};

static enum err
require_list(
    struct requirements *r, struct json_value list, enum access_source source)
{
	const struct rule rule = {
	    .list = list, .otherwise = EVERYBODY, .source = source};
	enum err e = rule_check(&rule, r->tx, r->who);

	if (e == ERR_DENIED || rule_is_public(&r->strictest))
		r->strictest = rule;
	return e;
}

static enum err
require_policy(struct requirements *r, struct slice category)
{
	char prefix[STREAM_MAX_NAME + INDEX_RULE_MAX_TEXT];
	struct rule rule = {.otherwise = EVERYBODY,
	    .source = ACCESS_OF_POLICY,
	    .is_under_policy = true};
	size_t n = 0;
	enum err e;

	if (category.n > 0) {
		n = category.n + r->separator.n;
		assert(n <= sizeof(prefix));
		memcpy(mempcpy(prefix, category.p, category.n), r->separator.p,
		    r->separator.n);
	}
	rule.policy = policy_rules_match_prefix(
	    r->policies->rules, slice(prefix, n), r->who);
	if ((e = rule_check(&rule, r->tx, r->who)) == ERR_DENIED)
		r->strictest = rule;
	return e;
}

/* The default for reading the streams of a category; empty: of every one. */
static enum err
require_category(struct requirements *r, struct slice category)
{
	struct json_value acl, list;
	struct json_iter it;
	struct slice name;
	enum err e = ERR_OK;

	if (r->policies != NULL && (e = require_policy(r, category)) != ERR_OK)
		return e;
	if (defaults_find_of_category(r->defaults,
		slice(category.p, slice_find(category, '-')), "$r", &list))
		return require_list(r, list, ACCESS_OF_CATEGORY);
	if (defaults_find_of_ordinary(r->defaults, "$r", &list))
		e = require_list(r, list, ACCESS_OF_KIND);
	json_iter_init(&it, defaults_categories(r->defaults));
	while (e == ERR_OK && category.n == 0 &&
	       json_iter_member(&it, &name, &acl))
		if (acl_find(acl.text, "$r", &list))
			e = require_list(r, list, ACCESS_OF_CATEGORY);
	return e;
}

static enum err
require_tag_key(struct requirements *r, struct slice key)
{
	const struct tag_rules *rules;
	struct json_value list;
	size_t i;
	enum err e;

	if (defaults_find_of_tag_key(r->defaults, key, &list))
		return require_list(r, list, ACCESS_OF_TAG_KEY);
	e = defaults_get_tag_rules(r->tx, &rules);
	if (e == ERR_OK && defaults_find_of_tag_key(r->defaults,
			       slice_str(DEFAULTS_OTHER_TAGS), &list))
		e = require_list(r, list, ACCESS_OF_TAG_KEY);
	for (i = 0; e == ERR_OK && rules != NULL && i < rules->n; i++)
		if (slice_eq(tag_rules_field(rules, i, TAG_RULE_KEY), key))
			e = require_category(
			    r, tag_rules_field(rules, i, TAG_RULE_CATEGORY));
	return e;
}

static enum err
requirements_init(
    struct requirements *r, struct txn *tx, const struct identity *who)
{
	enum err e;

	*r = (struct requirements){.tx = tx,
	    .who = who,
	    .separator = slice_str("-"),
	    .strictest.otherwise = EVERYBODY};
	if ((e = defaults_get(tx, &r->defaults)) == ERR_OK)
		e = defaults_get_policies(tx, &r->policies);
	if ((e = note_damage(&r->strictest, e)) != ERR_OK)
		return e;
	if (r->policies != NULL && !r->policies->keeps_acls)
		r->defaults = NULL;
	return rule_check(&r->strictest, tx, who);
}

/* Check what rule_init() made.  A tag's rule becomes the one that decided. */
static enum err
rule_apply(struct rule *rule, struct txn *tx, const struct identity *who)
{
	struct requirements r;
	enum err e = rule_check(rule, tx, who);

	if (e != ERR_OK || rule->tag.n == 0 ||
	    (e = requirements_init(&r, tx, who)) != ERR_OK)
		return e;
	if (!r.strictest.is_unknown) {
		r.strictest = *rule;
		e = require_tag_key(&r, tag_key(rule->tag));
	}
	*rule = r.strictest;
	return e;
}

enum err
access_check_lists(struct txn *tx, const struct access_subject *s,
    const struct identity *who, enum access_right right)
{
	struct rule rule;
	enum err e = rule_init(&rule, tx, s, right);

	return e == ERR_OK ? rule_apply(&rule, tx, who) : e;
}

/* Whoever may write the metadata of results could open them. */
enum err
access_check(struct txn *tx, const struct access_subject *s,
    const struct identity *who, enum access_right right)
{
	struct stream stream;
	enum err e = access_check_lists(tx, s, who, right);

	if (e != ERR_OK || (right != ACCESS_READ && !name_is_meta(s->name)) ||
	    identity_is_server(who) || identity_is_admin(who))
		return e;
	e = stream_lookup(tx, s->name, &stream);
	if (e != ERR_OK && e != ERR_NO_STREAM && e != ERR_DELETED)
		return e;
	return result_access_check(tx, who, &stream, RESULTS_STORED);
}

static enum err
check_reader(struct txn *tx, const struct identity *who, struct stream *s,
    enum result_events events)
{
	struct access_subject subject = {
	    s->name, name_is_meta(s->name) ? s->base.acl : s->settings.acl};
	struct rule rule;
	enum err e;

	if ((e = rule_init(&rule, tx, &subject, ACCESS_READ)) != ERR_OK)
		return e;
	e = rule_apply(&rule, tx, who);
	s->is_public = rule_is_public(&rule);
	return e == ERR_OK ? result_access_check(tx, who, s, events) : e;
}

enum err
access_read(struct txn *tx, const struct identity *who, struct stream *s)
{
	return check_reader(tx, who, s, RESULTS_SHOWN);
}

enum err
access_read_chosen(struct txn *tx, const struct identity *who, struct stream *s)
{
	struct rule rule = {.otherwise = EVERYBODY};
	const struct policies *policies;
	enum err e;

	if (follows_kurrentdb)
		return access_read(tx, who, s);
	if ((e = defaults_get_policies(tx, &policies)) == ERR_OK)
		e = find_own_list(&rule, tx, s->settings.acl, "$r");
	if (policies != NULL)
		rule.otherwise = SIGNED_IN;
	if ((e = note_damage(&rule, e)) != ERR_OK)
		return e;
	s->is_public = rule_is_public(&rule);
	return rule_check(&rule, tx, who);
}

enum err
access_check_alone(
    struct txn *tx, const struct access_subject *s, const struct identity *who)
{
	struct rule rule = {.otherwise = EVERYBODY}, policy = rule;
	const bool is_meta = name_is_meta(s->name);
	enum err e;

	if (name_is_trusted(s->name))
		rule.otherwise = IDENTITY_ADMINS;
	else
		acl_find(s->acl, "$r", &rule.list);
	e = apply_policies(&policy, tx, is_meta ? name_base(s->name) : s->name,
	    is_meta ? "$mr" : "$r");
	if ((e = note_damage(&policy, e)) == ERR_OK)
		e = policy.source == ACCESS_OF_POLICY
			? access_check(tx, s, who, ACCESS_READ)
			: rule_check(&policy, tx, who);
	return e == ERR_OK ? rule_check(&rule, tx, who) : e;
}

enum err
access_check_defaults(
    struct txn *tx, const struct identity *who, struct slice category)
{
	struct requirements r;
	struct index_rule by_category;
	enum err e = requirements_init(&r, tx, who);

	if (e == ERR_OK && r.policies != NULL &&
	    (e = index_settings_rule(tx, INDEX_CATEGORY, &by_category)) ==
		ERR_OK &&
	    by_category.n > 0)
		r.separator = slice(by_category.text, by_category.n);
	return e == ERR_OK ? require_category(&r, category) : e;
}

static enum err
look_up(struct txn *tx, const struct identity *who, struct slice name,
    struct stream *s, enum result_events events)
{
	enum err e = stream_lookup(tx, name, s), access;

	if (e != ERR_OK && e != ERR_NO_STREAM && e != ERR_DELETED)
		return e;
	access = check_reader(tx, who, s, events);
	return access != ERR_OK ? access : e;
}

enum err
access_lookup(struct txn *tx, const struct identity *who, struct slice name,
    struct stream *s)
{
	return look_up(tx, who, name, s, RESULTS_SHOWN);
}

enum err
access_lookup_stored(struct txn *tx, const struct identity *who,
    struct slice name, struct stream *s)
{
	return look_up(tx, who, name, s, RESULTS_STORED);
}

enum err
access_check_settings(struct txn *tx, const struct identity *who)
{
	struct access_subject subject = {.name = slice_str(DEFAULTS_STREAM)};
	struct stream s;
	enum err e = stream_lookup(tx, subject.name, &s);

	if (e != ERR_OK && e != ERR_NO_STREAM && e != ERR_DELETED)
		return e;
	subject.acl = s.settings.acl;
	return access_check(tx, &subject, who, ACCESS_WRITE);
}

const char *const rights_names[RIGHTS] = {"$r", "$w", "$d", "$mr", "$mw"};

/* The last two are asked of the metastream. */
static const enum access_right rights[RIGHTS] = {
    ACCESS_READ, ACCESS_WRITE, ACCESS_DELETE, ACCESS_READ, ACCESS_WRITE};

static enum err
explain_policy(
    struct access_reason *reason, const struct policy_match *m, struct page *pg)
{
	char *roles = json_dumps(m->roles, JSON_COMPACT);
	enum err e = page_copy(
	    pg, slice_str(roles != NULL ? roles : "[]"), &reason->roles);

	free(roles);
	reason->source = ACCESS_OF_POLICY;
	if (e == ERR_OK &&
	    (e = page_copy(pg, m->name, &reason->policy)) == ERR_OK)
		e = page_copy(pg, m->prefix, &reason->prefix);
	return e;
}

static enum err
explain_rule(struct access_reason *reason, const struct rule *rule,
    const struct identity *who, struct page *pg)
{
	if (rule->source == ACCESS_OF_POLICY ||
	    (rule->is_under_policy && !reason->is_granted &&
		!policy_admits(&rule->policy, who)))
		return explain_policy(reason, &rule->policy, pg);
	reason->source = rule->source;
	if (rule->source != ACCESS_BUILT_IN)
		return page_copy(pg, rule->list.text, &reason->roles);
	reason->roles = strcmp(rule->otherwise, EVERYBODY) == 0
			    ? slice_str("\"" EVERYBODY "\"")
			    : slice_str("\"" IDENTITY_ADMINS "\"");
	return ERR_OK;
}

enum err
rights_read(struct txn *tx, struct rights *r, struct page *pg)
{
	char meta[STREAM_MAX_META_NAME];
	struct stream s;
	struct access_subject subject;
	struct access_reason *reason;
	struct rule rule;
	enum err e = stream_lookup(tx, r->stream, &s);
	int i;

	if (e != ERR_OK && e != ERR_NO_STREAM && e != ERR_DELETED)
		return e;
	subject = (struct access_subject){r->stream, s.settings.acl};
	for (i = 0, e = ERR_OK; i < RIGHTS && e == ERR_OK; i++) {
		reason = &r->reasons[i];
		if (i == RIGHTS_READ_METADATA)
			subject.name = name_meta(meta, r->stream);
		*reason = (struct access_reason){.right = rights[i]};
		if ((e = rule_init(&rule, tx, &subject, rights[i])) == ERR_OK &&
		    (e = rule_apply(&rule, tx, r->who)) == ERR_OK) {
			e = access_check(tx, &subject, r->who, rights[i]);
			reason->lacks_sources = e == ERR_DENIED;
		}
		reason->is_granted = e == ERR_OK;
		if (e == ERR_OK || e == ERR_DENIED)
			e = explain_rule(reason, &rule, r->who, pg);
	}
	return e;
}
