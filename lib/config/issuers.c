#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/buf.h"
#include "lib/config/issuers.h"
#include "lib/config/shared_issuers.h"
#include "lib/identity.h"
#include "lib/jose/algorithm.h"
#include "lib/json/json.h"
#include "lib/json/string.h"

#define MAX_NAME   40
#define MAX_ROLES  1000
#define MAX_CLAIMS 16 /* that are required */

static bool
is_issuer_name(const char *text)
{
	const size_t n = strspn(text, "0123456789abcdefghijklmnopqrstuvwxyz-_"
				      "ABCDEFGHIJKLMNOPQRSTUVWXYZ");

	return n <= MAX_NAME && text[n] == '\0';
}

static bool
is_algorithm(const char *text)
{
	return jose_algorithm_find(text) != NULL;
}

static bool
is_group_name(const char *text)
{
	return !identity_is_token_name(slice_str(text));
}

static bool
read_one_or_more(void *field, const struct conf_member *m, struct json_value v)
{
	struct conf_names *names = field;

	if (v.kind != JSON_KIND_STRING)
		return conf_read_names(names, m, v) && names->n > 0;
	names->items = xcalloc(1, sizeof(*names->items));
	names->n = 1;
	return conf_read_text(names->items, m, v);
}

static bool
read_role_map(void *issuer, const struct conf_member *m, struct json_value v)
{
	struct conf_issuer *c = issuer;
	struct json_value groups, role = {.kind = JSON_KIND_STRING};
	struct json_iter it;
	struct slice name;

	c->roles = xcalloc(MAX_ROLES, sizeof(*c->roles));
	for (json_iter_init(&it, v); json_iter_member(&it, &name, &groups);) {
		struct conf_role *r = &c->roles[c->nroles];

		if (c->nroles == MAX_ROLES)
			return false;
		c->nroles++;
		role.text = slice(name.p - 1, name.n + 2);
		if (!conf_read_text(&r->name, m, role) ||
		    !read_one_or_more(&r->groups, m, groups))
			return false;
	}
	return v.kind == JSON_KIND_OBJECT;
}

static void
print_role_map(struct buf *b, const void *issuer, const struct conf_member *m)
{
	const struct conf_issuer *c = issuer;
	size_t i;

	for (i = 0; i < c->nroles; i++) {
		buf_printf(b, "%s%s=", i > 0 ? ";" : "", c->roles[i].name);
		conf_print_names(b, &c->roles[i].groups, m);
	}
}

static void
fini_role_map(void *issuer)
{
	struct conf_issuer *c = issuer;
	size_t i;

	for (i = 0; i < c->nroles; i++) {
		free(c->roles[i].name);
		conf_fini_names(&c->roles[i].groups);
	}
	free(c->roles);
}

/* Whoever writes a * expects a pattern. */
static bool
is_literal(const char *text)
{
	return strchr(text, '*') == NULL;
}

static bool
read_claim_values(
    struct conf_names *values, const struct conf_member *m, struct json_value v)
{
	if (v.kind != JSON_KIND_BOOL)
		return read_one_or_more(values, m, v);
	values->items = xcalloc(1, sizeof(*values->items));
	values->items[values->n++] = xstrndup(v.text.p, v.text.n);
	return true;
}

static bool
is_last_repeated(const struct conf_required_claims *all)
{
	size_t i;

	for (i = 0; i + 1 < all->n; i++)
		if (strcmp(all->items[i].path, all->items[all->n - 1].path) ==
		    0)
			return true;
	return false;
}

static bool
read_required_claims(
    void *field, const struct conf_member *m, struct json_value v)
{
	struct conf_required_claims *all = field;
	struct json_value values, path = {.kind = JSON_KIND_STRING};
	struct conf_required_claim *claim;
	struct json_iter it;
	struct slice name;

	if (v.kind != JSON_KIND_OBJECT)
		return false;
	all->items = xcalloc(MAX_CLAIMS, sizeof(*all->items));
	for (json_iter_init(&it, v); json_iter_member(&it, &name, &values);) {
		if (all->n == MAX_CLAIMS)
			return false;
		claim = &all->items[all->n++];
		path.text = slice(name.p - 1, name.n + 2);
		if (!conf_read_text(&claim->path, m, path) ||
		    !read_claim_values(&claim->values, m, values) ||
		    is_last_repeated(all))
			return false;
	}
	return all->n > 0;
}

static void
print_required_claims(
    struct buf *b, const void *field, const struct conf_member *m)
{
	const struct conf_required_claims *all = field;
	size_t i;

	for (i = 0; i < all->n; i++) {
		buf_printf(b, "%s%s=", i > 0 ? ";" : "", all->items[i].path);
		conf_print_names(b, &all->items[i].values, m);
	}
}

static void
fini_required_claims(void *field)
{
	struct conf_required_claims *all = field;
	size_t i;

	for (i = 0; i < all->n; i++) {
		free(all->items[i].path);
		conf_fini_names(&all->items[i].values);
	}
	free(all->items);
}

static const struct conf_type claim_map = {
    .must =
	"an object that gives each of 1 to 16 different claims a string "
	"without `*`, an array of 1 to 100 such strings, true or false, as in "
	"{\"repository_owner\": \"acme\"}",
    .read = read_required_claims,
    .print = print_required_claims,
    .fini = fini_required_claims};

static const struct conf_type one_or_more = {
    .must = "a string, or an array of 1 to 16 strings",
    .read = read_one_or_more,
    .print = conf_print_names,
    .fini = conf_fini_names};

/* It has two fields, so its row has the offset of the whole issuer. */
static const struct conf_type role_map = {
    .must = "an object that gives each role 1 to 16 groups, as in {\"dba\": "
	    "\"$admins\"}",
    .read = read_role_map,
    .print = print_role_map,
    .fini = fini_role_map};

#define KEY(key)    .name = #key, .field = offsetof(struct conf_issuer, key)
#define ONE_OR_MORE .type = &one_or_more, .max = 16

const struct conf_member conf_issuer_members[] = {
    {KEY(name), CONF_TEXT, .fits = is_issuer_name,
	.must = "1 to 40 letters, digits, dashes and underscores",
	.is_shared = true,
	.help = "A short name for logins, the log and the sign-in button. "
		"Required."},
    {KEY(issuer), CONF_TEXT, .is_shared = true,
	.help = "The exact value of the claim `iss`. Discovery starts at this "
		"URL. Required."},
    {KEY(audience), ONE_OR_MORE, .is_shared = true,
	.help =
	    "The values of which the claim `aud` must contain one. Required."},
    {KEY(audience_claim), ONE_OR_MORE, .initial = "\"aud\"", .is_shared = true,
	.help = "The claims in which to look for `audience`. Cognito's access "
		"tokens have `client_id` instead of `aud`."},
    {KEY(required_claims), .type = &claim_map, .fits = is_literal, .max = 100,
	.is_shared = true,
	.help =
	    "The claims that every token must have, and for each the values "
	    "that it may have. They are compared exactly; of an array in "
	    "the token, one element must match. Dots lead into nested "
	    "objects."},
    {KEY(require_role), CONF_FLAG, .initial = "false", .is_shared = true,
	.help = "Whether a token needs a role that `groups` lists."},
    {KEY(name_claim), ONE_OR_MORE, .initial = "\"sub\"", .is_shared = true,
	.help =
	    "The claims that can name the user; the first that the token has "
	    "counts. Choose one that users cannot edit. An email is refused if "
	    "`email_verified` is false. Dots lead into nested objects."},
    {KEY(roles_claim), ONE_OR_MORE, .initial = "\"roles\"", .is_shared = true,
	.help = "The claims with the user's roles. `scope` and `scp` are split "
		"at spaces. An object, such as Zitadel's, has a role for each "
		"member that is an object or `true`. Dots lead into nested "
		"objects."},
    {.name = "groups",
	.type = &role_map,
	.fits = is_group_name,
	.max = 16,
	.is_shared = true,
	.help = "The groups of each role. Without it, each role is a group, "
		"unless an account has or had that name."},
    {KEY(discovery_url), CONF_TEXT,
	.help = "Where this node reaches the provider, if that is not at "
		"`issuer`."},
    {KEY(keys_url), CONF_TEXT,
	.help = "The URL of a JWK Set to use instead of discovery."},
    {KEY(keys_file), CONF_PATH,
	.help = "A JWK Set to use instead of discovery. The file is reread "
		"every two seconds."},
    {KEY(ca_file), CONF_PATH,
	.help = "The authorities to trust for the provider, in PEM. The "
		"default is the system's."},
    {KEY(bearer_file), CONF_PATH,
	.help = "A file with a token to send when fetching keys."},
    {KEY(endpoint_prefixes), ONE_OR_MORE,
	.help = "The URLs that discovery may lead to. The default is any."},
    {KEY(refresh_seconds), CONF_NUMBER(1, 86400), .initial = "300",
	.help = "The time between fetches of the keys. A token with a new key "
		"also triggers a fetch: five in a row, then one every ten "
		"seconds. A fetch follows no redirect, uses `https_proxy`, and "
		"is limited to ten seconds, 1 MiB and 100 keys."},
    {KEY(algorithms), ONE_OR_MORE, .fits = is_algorithm,
	.must = "one or more of " JOSE_ALGORITHM_NAMES,
	.help = "The algorithms that tokens may be signed with. A key without "
		"`alg` gets the first that fits it. EdDSA means Ed25519. The "
		"default is all."},
    {KEY(token_type), CONF_TEXT,
	.help = "The `typ` that tokens must have. With `at+jwt`, no ID token "
		"can pass as an access token."},
    {KEY(leeway_seconds), CONF_NUMBER(0, 3600), .initial = "0",
	.help = "How long a token is accepted after `exp`. The same applies "
		"before `nbf`, but is at least 30 there."},
    {KEY(client_id), CONF_TEXT,
	.help = "The client with which the web UI signs in."},
    {KEY(client_secret_file), CONF_PATH,
	.help = "A file with that client's secret."},
    {KEY(scope), CONF_TEXT,
	.help = "The scope that the web UI asks for. The default is `openid "
		"profile`."},
    {KEY(insecure), CONF_FLAG, .initial = "false",
	.help = "Whether any certificate is accepted, and `http://` beyond "
		"this machine. For development only."},
    {KEY(check_issuer), CONF_FLAG, .initial = "true",
	.help = "Whether the claim `iss` is checked. If not, there can be no "
		"second issuer."},
    {KEY(as_kurrentdb), CONF_FLAG, .initial = "false",
	.help =
	    "Whether the checks are relaxed to match KurrentDB. Any RSA key "
	    "of 1024 bits or more then works with any RSA algorithm and key "
	    "id. A token may have 32 KiB and any number of roles. Its `typ`, "
	    "`crit`, `cnf` and `events`, and an audience's final slash, are "
	    "ignored. Fetches follow redirects, and without `ca_file` trust "
	    "`SSL_CERT_FILE` and `SSL_CERT_DIR`. The web UI prefers the ID "
	    "token."},
    {.name = NULL},
};

bool
conf_issuer_allows_url(const struct conf_issuer *c, const char *url)
{
	static const char *const local[] = {
	    "http://127.0.0.1", "http://[::1]", "http://localhost"};
	const struct slice text = slice_str(url);
	size_t i;

	/* In http://localhost:x@host, what looks like the host is a login. */
	for (i = 0; i < ARRAY_SIZE(local); i++)
		if (slice_starts(text, local[i]) && strchr(url, '@') == NULL &&
		    strchr(":/", url[strlen(local[i])]) != NULL)
			return true;
	return slice_starts(text, "https://") ||
	       (c->insecure && slice_starts(text, "http://"));
}

static bool
names_have(const struct conf_names *names, const char *name)
{
	size_t i;

	for (i = 0; i < names->n; i++)
		if (strcmp(names->items[i], name) == 0)
			return true;
	return false;
}

/* What is wrong with the members taken together; NULL: nothing. */
static const char *
find_contradiction(const struct conf_issuer *c)
{
	const char *url = c->keys_url != NULL ? c->keys_url : c->discovery_url;
	const int direct = (c->keys_url != NULL) + (c->keys_file != NULL);

	if (c->name == NULL || c->issuer == NULL || c->audience.n == 0)
		return "an issuer needs \"name\", \"issuer\" and \"audience\"";
	if (c->require_role && c->nroles == 0)
		return "\"require_role\" needs \"groups\" with the roles that "
		       "may sign in";
	if (names_have(&c->audience_claim, "iss"))
		return "\"audience_claim\" cannot be \"iss\", which is the "
		       "same in all of an issuer's tokens";
	if (direct + (c->discovery_url != NULL) > 1)
		return "an issuer takes only one of \"discovery_url\", "
		       "\"keys_url\" and \"keys_file\"";
	if (c->client_id != NULL && direct > 0)
		return "\"client_id\" needs discovery; remove \"keys_url\" or "
		       "\"keys_file\"";
	if (c->keys_file == NULL &&
	    !conf_issuer_allows_url(c, url != NULL ? url : c->issuer))
		return "an issuer's keys must come from an https:// URL, from "
		       "localhost, or from a \"keys_file\"; \"insecure\" also "
		       "allows http://";
	return NULL;
}

static enum err
check_spelling(
    const struct conf_issuer *c, const char *at, struct conf_fault *fault)
{
	const char *path, *meant;
	size_t i;

	for (i = 0; i < c->required_claims.n; i++) {
		path = c->required_claims.items[i].path;
		if ((meant = shared_issuer_meant_claim(c, path)) != NULL)
			return conf_refuse(fault, at,
			    "this issuer's tokens have no claim \"%s\" for "
			    "\"required_claims\"; did you mean \"%s\"?",
			    path, meant);
	}
	return ERR_OK;
}

static enum err
read_issuer(
    struct conf_issuer *c, struct json_value v, struct conf_fault *fault)
{
	struct conf_object object = {
	    .name = "an issuer", .members = conf_issuer_members, .out = c};
	const enum err e = conf_read_members(&object, v, fault);
	const char *why;

	if (e != ERR_OK)
		return e;
	if ((why = find_contradiction(c)) != NULL)
		return conf_refuse(fault, v.text.p, "%s", why);
	return check_spelling(c, v.text.p, fault);
}

static bool
is_same_text(const char *a, const char *b)
{
	return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

static bool
accept_same_tokens(const struct conf_issuer *a, const struct conf_issuer *b)
{
	bool share_audience = false;
	size_t i;

	for (i = 0; i < a->audience.n; i++)
		share_audience |=
		    names_have(&b->audience, a->audience.items[i]);
	return share_audience && strcmp(a->issuer, b->issuer) == 0 &&
	       is_same_text(a->discovery_url, b->discovery_url) &&
	       is_same_text(a->keys_url, b->keys_url) &&
	       is_same_text(a->keys_file, b->keys_file);
}

/* A token must lead to one issuer, and a login to one subject. */
static bool
is_last_distinct(const struct conf_issuers *all)
{
	const struct conf_issuer *c, *last = &all->items[all->n - 1];

	for (c = all->items; c < last; c++)
		if (strcasecmp(c->name, last->name) == 0 ||
		    accept_same_tokens(c, last) || !c->check_issuer ||
		    !last->check_issuer)
			return false;
	return true;
}

static enum err
read_issuers(void *field, struct json_value v, struct conf_fault *fault)
{
	struct conf_issuers *all = field;
	struct json_value item;
	struct json_iter it;
	enum err e;

	if (v.kind != JSON_KIND_ARRAY)
		return conf_refuse(
		    fault, v.text.p, "\"issuers\" must be an array of objects");
	all->items = xcalloc(CONF_MAX_ISSUERS, sizeof(*all->items));
	for (json_iter_init(&it, v); json_iter_next(&it, &item);) {
		if (all->n == CONF_MAX_ISSUERS)
			return conf_refuse(fault, item.text.p,
			    "there can be at most %d issuers",
			    CONF_MAX_ISSUERS);
		if ((e = read_issuer(&all->items[all->n++], item, fault)) !=
		    ERR_OK)
			return e;
		if (!is_last_distinct(all))
			return conf_refuse(fault, item.text.p,
			    "several issuers must differ in \"name\", and in "
			    "\"issuer\", \"audience\" or where their keys are; "
			    "they cannot turn \"check_issuer\" off");
	}
	return ERR_OK;
}

static void
print_issuers(struct buf *b, const void *field, const struct conf_member *m)
{
	const struct conf_issuers *all = field;
	size_t i;

	(void)m;
	for (i = 0; i < all->n; i++)
		buf_printf(b, "%s%s", i > 0 ? "," : "", all->items[i].issuer);
}

static void *
find_issuer(void *field, size_t i)
{
	struct conf_issuers *all = field;

	return i < all->n ? &all->items[i] : NULL;
}

static void
fini_issuers(void *field)
{
	struct conf_issuers *all = field;

	while (all->n > 0)
		conf_members_fini(conf_issuer_members, &all->items[--all->n]);
	free(all->items);
}

const struct conf_type conf_type_issuers = {
    .must = "an array of at most 16 objects",
    .print = print_issuers,
    .fini = fini_issuers,
    .read_section = read_issuers,
    .item = find_issuer};
