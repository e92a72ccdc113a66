#include "config.h"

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

struct group_list {
	struct slice items[CLAIMS_MAX_GROUPS + 1]; /* one more: too many */
	size_t n;
};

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

static bool
check_audience(
    const struct jwt *t, const struct conf_issuer *c, struct token_refusal *why)
{
	const json_t *claim = json_object_get(t->claims, "aud"), *each;
	size_t i, j;

	for (i = 0; (each = value_at(claim, i)) != NULL; i++)
		for (j = 0; json_is_string(each) && j < c->audience.n; j++)
			if (slice_eq(audience_of(json_string_value(each), c),
				audience_of(c->audience.items[j], c)))
				return true;
	return token_refuse(why,
	    i == 0 ? "it has no audience" : "it is for another audience",
	    json_string_value(value_at(claim, 0)));
}

static int64_t
ticks_of_claim(const json_t *seconds)
{
	const double value = json_number_value(seconds);

	return (int64_t)MAX(0.0, MIN(value, LAST_SECOND)) * CLOCK_TICKS_PER_S;
}

static bool
refuse_time(
    struct token_refusal *why, const char *reason, const json_t *seconds)
{
	why->reason = reason;
	clock_print(why->detail, ticks_of_claim(seconds));
	return false;
}

bool
claims_check(const struct jwt *t, const struct conf_issuer *c, int64_t *expires,
    struct token_refusal *why)
{
	const json_t *end = json_object_get(t->claims, "exp");
	const json_t *start = json_object_get(t->claims, "nbf");
	const int64_t now = clock_now_ticks(), second = CLOCK_TICKS_PER_S;

	if (!check_purpose(t, c, why) || !check_audience(t, c, why))
		return false;
	if (!json_is_number(end))
		return token_refuse(why, "it has no expiry time", NULL);
	if (start != NULL && !json_is_number(start))
		return token_refuse(
		    why, "its start time is not a number", NULL);
	*expires = ticks_of_claim(end) + c->leeway_seconds * second;
	if (now >= *expires)
		return refuse_time(why, "it has expired", end);
	if (now < ticks_of_claim(start) -
		      MAX(c->leeway_seconds, EARLY_SECONDS) * second)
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

static void
add_group_once(struct group_list *l, struct slice group)
{
	size_t i;

	for (i = 0; i < l->n; i++)
		if (slice_eq(l->items[i], group))
			return;
	if (l->n <= CLAIMS_MAX_GROUPS)
		l->items[l->n++] = group;
}

static void
map_role(struct group_list *l, const struct conf_issuer *c, struct slice role)
{
	size_t i, j;

	if (c->roles == NULL && !has_control_character(role))
		add_group_once(l, role);
	for (i = 0; c->roles != NULL && i < c->nroles; i++) {
		const struct conf_role *r = &c->roles[i];

		for (j = 0; j < r->groups.n && slice_is(role, r->name); j++)
			add_group_once(l, slice_str(r->groups.items[j]));
	}
}

/* Spaces separate scopes, but may be part of a role. */
static void
map_claim(struct group_list *l, const struct conf_issuer *c,
    const struct jwt *t, const char *path)
{
	const bool is_scope =
	    strcmp(path, "scope") == 0 || strcmp(path, "scp") == 0;
	const json_t *claim = jwt_claim(t->claims, path), *each;
	struct slice rest;
	size_t i;

	for (i = 0; (each = value_at(claim, i)) != NULL; i++) {
		rest = slice(json_string_value(each), json_string_length(each));
		while (rest.n > 0)
			map_role(
			    l, c, slice_take(&rest, is_scope ? ' ' : '\0'));
	}
}

/* NULL: it is refused.  Some issuers let users enter any email address. */
static const char *
find_subject(
    const struct jwt *t, const struct conf_issuer *c, struct token_refusal *why)
{
	const json_t *verified = json_object_get(t->claims, "email_verified");
	const char *name = NULL, *path = "";
	size_t i;

	for (i = 0; name == NULL && i < c->name_claim.n; i++) {
		path = c->name_claim.items[i];
		name = json_string_value(jwt_claim(t->claims, path));
	}
	if (name == NULL || name[0] == '\0')
		token_refuse(why, "it lacks the claim with its name", path);
	else if (strlen(name) > CLAIMS_MAX_NAME ||
		 has_control_character(slice_str(name)))
		token_refuse(why,
		    "its name is over 255 bytes, or has control characters",
		    NULL);
	else if (strcmp(path, "email") == 0 && verified != NULL &&
		 !json_is_true(verified) &&
		 strcmp(jwt_text(t->claims, "email_verified"), "true") != 0)
		token_refuse(why, "its email address is not verified", NULL);
	else
		return name;
	return NULL;
}

bool
claims_identify(const struct jwt *t, const struct conf_issuer *c,
    struct identity **who, struct token_refusal *why)
{
	const char *name = find_subject(t, c, why);
	struct group_list groups = {.n = 0};
	struct identity_parts parts = {
	    .groups = groups.items, .is_exact = true};
	char *login;
	size_t i;
	bool fits;

	if (name == NULL)
		return false;
	for (i = 0; i < c->roles_claim.n; i++)
		map_claim(&groups, c, t, c->roles_claim.items[i]);
	login = xasprintf(IDENTITY_TOKEN "%s:%s", c->name, name);
	parts.login = slice_str(login);
	parts.ngroups = groups.n;
	fits = groups.n <= CLAIMS_MAX_GROUPS &&
	       identity_new(who, &parts) == ERR_OK;
	free(login);
	return fits || token_refuse(why,
			   "it has too many roles; list those that matter in "
			   "the issuer's \"groups\"",
			   NULL);
}
