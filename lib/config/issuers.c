#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/buf.h"
#include "lib/config/issuers.h"
#include "lib/identity.h"
#include "lib/jose/algorithm.h"
#include "lib/json/json.h"
#include "lib/json/string.h"

#define MAX_NAME  40
#define MAX_ROLES 1000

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
    {KEY(name_claim), ONE_OR_MORE, .initial = "\"sub\"", .is_shared = true,
	.help =
	    "The claims that can name the user; the first that the token has "
	    "counts. Choose one that users cannot edit. An email is refused if "
	    "`email_verified` is false. Dots lead into nested objects."},
    {KEY(roles_claim), ONE_OR_MORE, .initial = "\"roles\"", .is_shared = true,
	.help = "The claims with the user's roles. `scope` and `scp` are split "
		"at spaces. Dots lead into nested objects."},
    {.name = "groups",
	.type = &role_map,
	.fits = is_group_name,
	.max = 16,
	.is_shared = true,
	.help = "The groups of each role. Without it, each role is a group."},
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
	.help = "Whether the checks are relaxed to match KurrentDB. An RSA key "
		"then works with any RSA algorithm, and the claim `cnf` and an "
		"audience's final slash are ignored. The web UI then prefers "
		"the ID token."},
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

/* What is wrong with the members taken together; NULL: nothing. */
static const char *
find_contradiction(const struct conf_issuer *c)
{
	const char *url = c->keys_url != NULL ? c->keys_url : c->discovery_url;
	const int direct = (c->keys_url != NULL) + (c->keys_file != NULL);

	if (c->name == NULL || c->issuer == NULL || c->audience.n == 0)
		return "an issuer needs \"name\", \"issuer\" and \"audience\"";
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
read_issuer(
    struct conf_issuer *c, struct json_value v, struct conf_fault *fault)
{
	struct conf_object object = {
	    .name = "an issuer", .members = conf_issuer_members, .out = c};
	const enum err e = conf_read_members(&object, v, fault);
	const char *why;

	if (e != ERR_OK || (why = find_contradiction(c)) == NULL)
		return e;
	return conf_refuse(fault, v.text.p, "%s", why);
}

/* A token must lead to one issuer, and a login to one subject. */
static bool
is_last_distinct(const struct conf_issuers *all)
{
	const struct conf_issuer *c, *last = &all->items[all->n - 1];

	for (c = all->items; c < last; c++)
		if (strcasecmp(c->name, last->name) == 0 ||
		    strcmp(c->issuer, last->issuer) == 0 || !c->check_issuer ||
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
			    "several issuers must differ in \"name\" and in "
			    "\"issuer\", and cannot turn \"check_issuer\" off");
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
