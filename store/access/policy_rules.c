#include "config.h"

#include <jansson.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/identity.h"
#include "lib/mutex.h"
#include "lib/spelling.h"
#include "store/access/policy_rules.h"
#include "store/events/name.h"

struct prefix_rule {
	struct slice prefix, name;
	const json_t *policy; /* NULL: none has that name */
};

struct policy_rules {
	unsigned int references; /* guarded by cache.mutex */
	char *text;
	size_t length;
	json_t *document;
	struct prefix_rule user_default, system_default;
	struct prefix_rule *rules;
	size_t n;
};

static struct {
	struct mutex mutex;
	struct policy_rules *last; /* may be NULL */
} cache = {.mutex = {.lock = PTHREAD_MUTEX_INITIALIZER}};

static struct slice
string_of(const json_t *value)
{
	return json_is_string(value)
		   ? slice(json_string_value(value), json_string_length(value))
		   : slice("", 0);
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
resolve_policy(
    struct prefix_rule *rule, const json_t *policies, const json_t *name)
{
	rule->name = string_of(name);
	rule->policy = json_object_getn(policies, rule->name.p, rule->name.n);
	return rule->name.n > 0 && rule->policy != NULL;
}

/* Returns what is wrong with the document, or NULL. */
static const char *
resolve_rules(struct policy_rules *p)
{
	json_t *policies = json_object_get(p->document, "streamPolicies"),
	       *each;
	const json_t *rules = json_object_get(p->document, "streamRules");
	const json_t *defaults =
	    json_object_get(p->document, "defaultStreamRules");
	const char *name;

	if (!json_is_object(policies) || !json_is_array(rules))
		return "it must be JSON with an object \"streamPolicies\" and "
		       "an array \"streamRules\"";
	json_object_foreach(policies, name, each)
		if (!is_valid_policy(each))
			return "each policy needs an array of names for each "
			       "of \"$r\", \"$w\", \"$d\", \"$mr\" and \"$mw\"";
	p->rules = xcalloc(json_array_size(rules) + 1, sizeof(*p->rules));
	json_array_foreach(rules, p->n, each) {
		struct prefix_rule *rule = &p->rules[p->n];

		rule->prefix = string_of(json_object_get(each, "startsWith"));
		if (rule->prefix.n == 0 || !resolve_policy(rule, policies,
					       json_object_get(each, "policy")))
			return "each rule needs a prefix in \"startsWith\", "
			       "and a \"policy\" that is in \"streamPolicies\"";
	}
	if (!resolve_policy(&p->user_default, policies,
		json_object_get(defaults, "userStreams")) ||
	    !resolve_policy(&p->system_default, policies,
		json_object_get(defaults, "systemStreams")))
		return "\"defaultStreamRules\" must name a policy for "
		       "\"userStreams\" and one for \"systemStreams\"";
	return NULL;
}

static struct policy_rules *
find_cached(struct slice text)
{
	struct policy_rules *p;

	mutex_lock(&cache.mutex);
	if ((p = cache.last) != NULL)
		p->references++;
	mutex_unlock(&cache.mutex);
	if (p != NULL && !slice_eq(text, slice(p->text, p->length)))
		policy_rules_free(&p);
	return p;
}

static void
replace_cached(struct policy_rules *p, struct slice text)
{
	struct policy_rules *old;

	p->text = memcpy(xmalloc(text.n), text.p, text.n);
	p->length = text.n;
	mutex_lock(&cache.mutex);
	old = cache.last;
	cache.last = p;
	p->references++;
	mutex_unlock(&cache.mutex);
	policy_rules_free(&old);
}

struct policy_rules *
policy_rules_parse(struct slice text, const char **why)
{
	struct policy_rules *p = find_cached(text);

	*why = "it is larger than 1 MiB";
	if (p != NULL || text.n > POLICY_RULES_MAX_BYTES)
		return p;
	p = xcalloc(1, sizeof(*p));
	p->references = 1;
	p->document = json_loadb(
	    text.p, text.n, JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, NULL);
	if ((*why = resolve_rules(p)) == NULL)
		replace_cached(p, text);
	else
		policy_rules_free(&p);
	return p;
}

void
policy_rules_free(struct policy_rules **pp)
{
	struct policy_rules *p = *pp;
	bool is_last;

	if (p == NULL)
		return;
	*pp = NULL;
	mutex_lock(&cache.mutex);
	is_last = --p->references == 0;
	mutex_unlock(&cache.mutex);
	if (!is_last)
		return;
	json_decref(p->document);
	free(p->rules);
	free(p->text);
	free(p);
}

static bool
has_misspelling(json_t *object, const char *const *known)
{
	char folded[SPELLING_SIZE], meant[SPELLING_SIZE];
	const char *name, *const *k;
	json_t *unused;
	bool resembles;

	json_object_foreach(object, name, unused) {
		spelling_fold(folded, slice_str(name));
		resembles = false;
		for (k = known; *k != NULL && strcmp(*k, name) != 0; k++) {
			spelling_fold(meant, slice_str(*k));
			resembles |= strcmp(folded, meant) == 0 ||
				     spelling_is_typo(folded, meant);
		}
		if (*k == NULL && resembles)
			return true;
	}
	return false;
}

const char *
policy_rules_find_misspelling(const struct policy_rules *p)
{
	static const char *const top[] = {
	    "streamPolicies", "streamRules", "defaultStreamRules", NULL};
	static const char *const defaults[] = {
	    "userStreams", "systemStreams", NULL};
	static const char *const rule[] = {"startsWith", "policy", NULL};
	static const char *const rights[] = {
	    "$r", "$w", "$d", "$mr", "$mw", NULL};
	bool has =
	    has_misspelling(p->document, top) ||
	    has_misspelling(json_object_get(p->document, top[2]), defaults);
	const char *name;
	json_t *each;
	size_t i;

	json_object_foreach(json_object_get(p->document, top[0]), name, each) {
		has = has || has_misspelling(each, rights);
	}
	json_array_foreach(json_object_get(p->document, top[1]), i, each) {
		has = has || has_misspelling(each, rule);
	}
	return has ? "a member is there twice, and only the one that is spelt "
		     "as in the manual would count"
		   : NULL;
}

/* earlier has the prefixes before the ith, each with its first rule's index. */
static bool
is_overridden(const struct policy_rules *p, size_t i, const json_t *earlier)
{
	const struct slice prefix = p->rules[i].prefix;
	const json_t *found;
	size_t n, first = i;

	for (n = 1; n <= MIN(prefix.n, STREAM_MAX_NAME); n++)
		if ((found = json_object_getn(earlier, prefix.p, n)) != NULL)
			first = MIN(first, (size_t)json_integer_value(found));
	return p->rules[first].policy != p->rules[i].policy;
}

const char *
policy_rules_find_dead_rule(const struct policy_rules *p)
{
	json_t *earlier = json_object();
	const char *why = NULL;
	struct slice prefix;
	size_t i;

	for (i = 0; i < p->n && why == NULL; i++) {
		prefix = p->rules[i].prefix;
		if (prefix.p[prefix.n - 1] == '*')
			why = "a rule's \"startsWith\" ends with *, which is "
			      "no wildcard there";
		else if (slice_starts(prefix, "$$"))
			why = "a rule for $$ never applies, since metadata has "
			      "the policy of its stream";
		else if (is_overridden(p, i, earlier))
			why = "a rule never applies, since an earlier one "
			      "covers all of its streams; put it first";
		else if (json_object_getn(earlier, prefix.p, prefix.n) == NULL)
			json_object_setn_new_nocheck(earlier, prefix.p,
			    prefix.n, json_integer((json_int_t)i));
	}
	json_decref(earlier);
	return why;
}

static struct policy_match
match_of(const struct prefix_rule *rule, const char *right)
{
	return (struct policy_match){
	    rule->prefix, rule->name, json_object_get(rule->policy, right)};
}

struct policy_match
policy_rules_match(
    const struct policy_rules *p, struct slice stream, const char *right)
{
	size_t i;

	if (p == NULL)
		return (struct policy_match){.roles = NULL};
	for (i = 0; i < p->n; i++)
		if (slice_begins(stream, p->rules[i].prefix))
			return match_of(&p->rules[i], right);
	return match_of(
	    name_is_system(stream) ? &p->system_default : &p->user_default,
	    right);
}

struct policy_match
policy_rules_match_prefix(const struct policy_rules *p, struct slice prefix,
    const struct identity *who)
{
	struct policy_match m;
	size_t i;

	for (i = 0; p != NULL && i < p->n; i++) {
		m = match_of(&p->rules[i], "$r");
		if (name_is_system(m.prefix) ||
		    !slice_begins(m.prefix, prefix) || policy_admits(&m, who))
			continue;
		/* An earlier rule may cover all of this one's streams. */
		m = policy_rules_match(p, m.prefix, "$r");
		if (!policy_admits(&m, who))
			return m;
	}
	return policy_rules_match(p, prefix, "$r");
}

/*
 * Not with $ops and only one more role, which is the login.  Background work
 * has its creator's among its groups, and one of its own (own_rights.h).
 */
static bool
is_among_all(const struct identity *who)
{
	bool is_operator = false;
	struct slice role;
	size_t i, others = 0;

	for (i = 0; identity_role(who, i, &role); i++)
		if (i > 0 && slice_is(role, IDENTITY_OPS))
			is_operator = true;
		else if (i > 0 || !slice_is(role, "$background"))
			others++;
	return !is_operator || others > 1;
}

bool
policy_admits(const struct policy_match *m, const struct identity *who)
{
	const json_t *role;
	size_t i;

	if (!identity_is_signed_in(who))
		return false;
	json_array_foreach(m->roles, i, role)
		if ((slice_is(string_of(role), "$all") && is_among_all(who)) ||
		    identity_has_exact_role(who, string_of(role)))
			return true;
	return false;
}
