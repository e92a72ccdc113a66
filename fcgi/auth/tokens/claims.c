#include "config.h"

#include <nettle/base16.h>
#include <nettle/sha2.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "fcgi/auth/tokens/claims.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/issuers.h"
#include "lib/identity.h"
#include "lib/jose/jwt.h"

#define EARLY_SECONDS 30             /* the issuer's clock may be ahead */
#define LAST_SECOND   253402300799.0 /* of the year 9999 */

#define MAX_EXACT                                                  \
	9007199254740992.0 /* a double has all whole numbers below \
			    */

/* What counts as a value of a claim, besides strings. */
enum { WITH_SCALARS = 1, WITH_MEMBERS = 2 };

bool
token_refuse(struct token_refusal *why, const char *reason, const char *value)
{
	why->reason = reason;
	why->detail[0] = '\0';
	if (value != NULL)
		log_quote(why->detail, slice_str(value));
	return false;
}

/* A claim is one value or an array of them.  NULL: there are not so many. */
static const json_t *
value_at(const json_t *claim, size_t i)
{
	if (json_is_array(claim))
		return json_array_get(claim, i);
	return i == 0 ? claim : NULL;
}

/* Some issuers let users enter any email address. */
static bool
is_unverified_email(const struct jwt *t, const char *path)
{
	const json_t *verified = json_object_get(t->claims, "email_verified");

	return strcmp(path, "email") == 0 && verified != NULL &&
	       !json_is_true(verified) &&
	       strcmp(jwt_text(t->claims, "email_verified"), "true") != 0;
}

/* A set of texts is the names of an object's members, which keep their order.
 */
static void
add_text(json_t *set, struct slice text)
{
	if (text.n > 0)
		json_object_setn_new_nocheck(set, text.p, text.n, json_true());
}

static void
add_scalar(json_t *set, const json_t *value)
{
	const double number = json_number_value(value);
	char digits[32];

	if (json_is_boolean(value))
		add_text(
		    set, slice_str(json_is_true(value) ? "true" : "false"));
	if (json_is_number(value) && number > -MAX_EXACT &&
	    number < MAX_EXACT) {
		snprintf(digits, sizeof(digits), "%.17g", number);
		add_text(set, slice_str(digits));
	}
}

/* Zitadel's {"shop": {...}} has the role shop, but {"shop": false} has not. */
static void
add_members(json_t *set, const json_t *value)
{
	json_t *object = (json_t *)(uintptr_t)value, *member;
	const char *name;

	json_object_foreach(object, name, member) {
		if (json_is_object(member) || json_is_true(member))
			add_text(set, slice_str(name));
	}
}

/*
 * The set of a claim's values, for the caller to drop.  Spaces separate scopes,
 * but may be part of any other value.
 */
static json_t *
collect_values(const struct jwt *t, const char *path, unsigned int with)
{
	const bool is_scope =
	    strcmp(path, "scope") == 0 || strcmp(path, "scp") == 0;
	const json_t *each, *claim = is_unverified_email(t, path)
					 ? NULL
					 : jwt_claim(t->claims, path);
	json_t *set = json_object();
	struct slice rest;
	size_t i;

	for (i = 0; (each = value_at(claim, i)) != NULL; i++) {
		rest = slice(json_string_value(each), json_string_length(each));
		while (rest.n > 0)
			add_text(set, slice_take(&rest, is_scope ? ' ' : '\0'));
		if ((with & WITH_SCALARS) != 0)
			add_scalar(set, each);
		if ((with & WITH_MEMBERS) != 0)
			add_members(set, each);
	}
	return set;
}

static const char *
without_application(const char *type)
{
	static const char prefix[] = "application/";

	return strncasecmp(type, prefix, strlen(prefix)) == 0
		   ? type + strlen(prefix)
		   : type;
}

/* An issuer signs other things with the same keys (RFC 8725, 3.11 and 3.12). */
static bool
check_purpose(
    const struct jwt *t, const struct conf_issuer *c, struct token_refusal *why)
{
	const char *type = without_application(jwt_text(t->header, "typ"));

	if (c->as_kurrentdb && c->token_type == NULL)
		return true;
	if (c->token_type != NULL
		? strcasecmp(type, without_application(c->token_type)) != 0
		: type[0] != '\0' && strcasecmp(type, "jwt") != 0 &&
		      strcasecmp(type, "at+jwt") != 0)
		return token_refuse(why, "it has the wrong type", type);
	if (json_is_object(json_object_get(t->claims, "events")))
		return token_refuse(
		    why, "it reports a logout or another security event", NULL);
	if (!c->as_kurrentdb && json_object_get(t->claims, "cnf") != NULL)
		return token_refuse(why,
		    "it is bound to a key, so it is not a bearer token", NULL);
	return true;
}

/* .NET ignores a final slash. */
static struct slice
audience_of(const char *text, const struct conf_issuer *c)
{
	struct slice s = slice_str(text);

	s.n -= c->as_kurrentdb && s.n > 0 && s.p[s.n - 1] == '/';
	return s;
}

bool
claims_have_audience(const struct jwt *t, const struct conf_issuer *c)
{
	json_t *values, *unused;
	const char *value;
	bool has = false;
	size_t i, j;

	for (i = 0; !has && i < c->audience_claim.n; i++) {
		values = collect_values(t, c->audience_claim.items[i], 0);
		json_object_foreach(values, value, unused) {
			for (j = 0; j < c->audience.n; j++)
				has |= slice_eq(audience_of(value, c),
				    audience_of(c->audience.items[j], c));
		}
		json_decref(values);
	}
	return has;
}

static bool
check_audience(
    const struct jwt *t, const struct conf_issuer *c, struct token_refusal *why)
{
	const json_t *first = NULL;
	size_t i;

	if (claims_have_audience(t, c))
		return true;
	for (i = 0; first == NULL && i < c->audience_claim.n; i++)
		first = value_at(
		    jwt_claim(t->claims, c->audience_claim.items[i]), 0);
	return token_refuse(why,
	    first == NULL ? "it has no audience" : "it is for another audience",
	    json_string_value(first));
}

/* False: it is no number.  .NET also takes one that is written as a string. */
static bool
read_time(const json_t *claim, const struct conf_issuer *c, int64_t *ticks)
{
	const char *text = c->as_kurrentdb ? json_string_value(claim) : NULL;
	const bool is_numeral = text != NULL && text[0] != '\0' &&
				text[strspn(text, "0123456789")] == '\0';
	const double seconds =
	    is_numeral ? strtod(text, NULL) : json_number_value(claim);

	*ticks =
	    (int64_t)MAX(0.0, MIN(seconds, LAST_SECOND)) * CLOCK_TICKS_PER_S;
	return is_numeral || json_is_number(claim);
}

static bool
refuse_time(struct token_refusal *why, const char *reason, int64_t ticks)
{
	why->reason = reason;
	clock_print(why->detail, ticks);
	return false;
}

bool
claims_check(const struct jwt *t, const struct conf_issuer *c, int64_t *expires,
    struct token_refusal *why)
{
	const json_t *nbf = json_object_get(t->claims, "nbf");
	const int64_t now = clock_now_ticks(), second = CLOCK_TICKS_PER_S;
	int64_t start, end;

	if (!check_purpose(t, c, why) || !check_audience(t, c, why))
		return false;
	if (!read_time(json_object_get(t->claims, "exp"), c, &end))
		return token_refuse(why, "it has no expiry time", NULL);
	if (!read_time(nbf, c, &start) && nbf != NULL)
		return token_refuse(
		    why, "its start time is not a number", NULL);
	*expires = end + c->leeway_seconds * second;
	if (now >= *expires)
		return refuse_time(why, "it has expired", end);
	if (now < start - MAX(c->leeway_seconds, EARLY_SECONDS) * second)
		return refuse_time(why, "it is not valid yet", start);
	return true;
}

static bool
has_control_character(struct slice text)
{
	size_t i;

	for (i = 0; i < text.n; i++)
		if ((unsigned char)text.p[i] < ' ' || text.p[i] == '\x7f')
			return true;
	return false;
}

static bool
has_required_claim(const struct jwt *t, const struct conf_required_claim *claim)
{
	json_t *values =
	    collect_values(t, claim->path, WITH_SCALARS | WITH_MEMBERS);
	bool has = false;
	size_t i;

	for (i = 0; i < claim->values.n; i++)
		has |= json_object_get(values, claim->values.items[i]) != NULL;
	json_decref(values);
	return has;
}

/* The refusal does not tell a stranger which values would do. */
static bool
check_required_claims(
    const struct jwt *t, const struct conf_issuer *c, struct token_refusal *why)
{
	const struct conf_required_claim *claim;
	size_t i;

	for (i = 0; i < c->required_claims.n; i++) {
		claim = &c->required_claims.items[i];
		if (!has_required_claim(t, claim))
			return token_refuse(why,
			    jwt_claim(t->claims, claim->path) == NULL
				? "it lacks one of the issuer's "
				  "\"required_claims\""
				: "it has another value in one of the issuer's "
				  "\"required_claims\"",
			    claim->path);
	}
	return true;
}

static void
map_role(json_t *groups, const struct conf_issuer *c, struct slice role)
{
	size_t i, j;

	if (c->roles == NULL && !has_control_character(role))
		add_text(groups, role);
	for (i = 0; c->roles != NULL && i < c->nroles; i++) {
		const struct conf_role *r = &c->roles[i];

		for (j = 0; j < r->groups.n && slice_is(role, r->name); j++)
			add_text(groups, slice_str(r->groups.items[j]));
	}
}

/* A set, for the caller to drop.  To KurrentDB, an object has no roles. */
static json_t *
collect_groups(const struct jwt *t, const struct conf_issuer *c)
{
	json_t *groups = json_object(), *roles, *unused;
	const char *role;
	size_t i;

	for (i = 0; i < c->roles_claim.n; i++) {
		roles = collect_values(t, c->roles_claim.items[i],
		    c->as_kurrentdb ? WITH_SCALARS : WITH_MEMBERS);
		json_object_foreach(roles, role, unused) {
			map_role(groups, c, slice_str(role));
		}
		json_decref(roles);
	}
	return groups;
}

static bool
fits_login(const char *name)
{
	return strlen(name) <= CLAIMS_MAX_NAME &&
	       !has_control_character(slice_str(name));
}

/* NULL: it is refused.  KurrentDB needs no name, and takes any. */
static const char *
find_subject(
    const struct jwt *t, const struct conf_issuer *c, struct token_refusal *why)
{
	const char *name = NULL, *path = "";
	size_t i;

	for (i = 0; name == NULL && i < c->name_claim.n; i++) {
		path = c->name_claim.items[i];
		name = json_string_value(jwt_claim(t->claims, path));
	}
	if (name == NULL || name[0] == '\0') {
		if (c->as_kurrentdb)
			return c->issuer;
		token_refuse(why, "it lacks the claim with its name", path);
	} else if (!c->as_kurrentdb && !fits_login(name)) {
		token_refuse(why,
		    "its name is over 255 bytes, or has control characters",
		    NULL);
	} else if (is_unverified_email(t, path)) {
		token_refuse(why, "its email address is not verified", NULL);
	} else {
		return name;
	}
	return NULL;
}

/* A name that does not fit is replaced by its digest.  The caller frees it. */
static char *
make_login(const struct conf_issuer *c, const char *name)
{
	char hex[2 * SHA256_DIGEST_SIZE + 1] = "";
	uint8_t digest[SHA256_DIGEST_SIZE];
	struct sha256_ctx sha;

	if (!fits_login(name)) {
		sha256_init(&sha);
		sha256_update(&sha, strlen(name), (const uint8_t *)name);
		sha256_digest(&sha, sizeof(digest), digest);
		base16_encode_update(hex, sizeof(digest), digest);
		name = hex;
	}
	return xasprintf(IDENTITY_TOKEN "%s:%s", c->name, name);
}

/* False: the groups are too many. */
static bool
make_identity(struct identity **who, const struct conf_issuer *c,
    const char *name, json_t *groups)
{
	struct slice *items =
	    xcalloc(json_object_size(groups) + 1, sizeof(*items));
	char *login = make_login(c, name);
	struct identity_parts parts = {
	    .login = slice_str(login), .groups = items, .is_exact = true};
	const char *group;
	json_t *unused;

	json_object_foreach(groups, group, unused) {
		items[parts.ngroups++] = slice_str(group);
	}
	*who = NULL;
	if (identity_new(who, &parts) == ERR_OK && !c->as_kurrentdb &&
	    (parts.ngroups > CLAIMS_MAX_GROUPS ||
		identity_size(*who) > IDENTITY_USUAL_SIZE))
		identity_free(who);
	free(login);
	free(items);
	return *who != NULL;
}

bool
claims_identify(const struct jwt *t, const struct conf_issuer *c,
    struct identity **who, struct token_refusal *why)
{
	const char *name, *fault = NULL;
	json_t *groups;

	if (!check_required_claims(t, c, why) ||
	    (name = find_subject(t, c, why)) == NULL)
		return false;
	groups = collect_groups(t, c);
	if (c->require_role && json_object_size(groups) == 0)
		fault = "it has none of the roles in the issuer's \"groups\"";
	else if (!make_identity(who, c, name, groups))
		fault = "it has too many roles; list those that matter in the "
			"issuer's \"groups\"";
	json_decref(groups);
	return fault == NULL || token_refuse(why, fault, NULL);
}
