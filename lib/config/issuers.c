#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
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

#define FIELD(key) .name = #key, .field = offsetof(struct conf_issuer, key)
#define TEXT       .read = conf_read_text, .must = "a string of 1 to 1023 bytes"
#define LIST       .read = read_one_or_more, .max = 16
#define TEXTS      LIST, .must = "a string, or an array of 1 to 16 strings"
#define FLAG       .read = conf_read_bool, .must = "true or false"

static const struct conf_member issuer_members[] = {
    {FIELD(name), .read = conf_read_text, .fits = is_issuer_name,
	.must = "1 to 40 letters, digits, dashes and underscores"},
    {FIELD(issuer), TEXT},
    {FIELD(audience), TEXTS},
    {FIELD(discovery_url), TEXT},
    {FIELD(keys_url), TEXT},
    {FIELD(keys_file), TEXT},
    {FIELD(ca_file), TEXT},
    {FIELD(bearer_file), TEXT},
    {FIELD(endpoint_prefixes), TEXTS},
    {FIELD(insecure), FLAG},
    {FIELD(refresh_seconds), .read = conf_read_unsigned, .min = 1,
	.max = 86400},
    {FIELD(algorithms), LIST, .fits = is_algorithm,
	.must = "one or more of " JOSE_ALGORITHM_NAMES},
    {FIELD(token_type), TEXT},
    {FIELD(leeway_seconds), .read = conf_read_unsigned, .max = 3600},
    {FIELD(check_issuer), FLAG},
    {FIELD(as_kurrentdb), FLAG},
    {FIELD(name_claim), TEXTS},
    {FIELD(roles_claim), TEXTS},
    {.name = "groups",
	.read = read_role_map,
	.fits = is_group_name,
	.max = 16,
	.must = "an object that gives each role 1 to 16 groups, as in "
		"{\"dba\": \"$admins\"}"},
    {FIELD(client_id), TEXT},
    {FIELD(client_secret_file), TEXT},
    {FIELD(scope), TEXT},
};

const char *const conf_issuer_path_names[CONF_ISSUER_PATHS] = {
    "keys_file", "ca_file", "bearer_file", "client_secret_file"};

char **
conf_issuer_path(struct conf_issuer *c, size_t i)
{
	char **const paths[CONF_ISSUER_PATHS] = {&c->keys_file, &c->ca_file,
	    &c->bearer_file, &c->client_secret_file};

	return paths[i];
}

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

static void
set_default_claim(struct conf_names *claim, const char *name)
{
	if (claim->n > 0)
		return;
	claim->items = xmalloc(sizeof(*claim->items));
	claim->items[claim->n++] = xstrdup(name);
}

static enum err
read_issuer(
    struct conf_issuer *c, struct json_value v, struct conf_fault *fault)
{
	const char *seen[ARRAY_SIZE(issuer_members)] = {NULL}, *why;
	const struct conf_object object = {.name = "an issuer",
	    .members = issuer_members,
	    .n = ARRAY_SIZE(issuer_members),
	    .out = c,
	    .seen = seen};
	enum err e;

	*c = (struct conf_issuer){.refresh_seconds = 300, .check_issuer = true};
	if ((e = conf_read_members(&object, v, fault)) != ERR_OK)
		return e;
	if ((why = find_contradiction(c)) != NULL)
		return conf_refuse(fault, v.text.p, "%s", why);
	set_default_claim(&c->name_claim, "sub");
	set_default_claim(&c->roles_claim, "roles");
	return ERR_OK;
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

enum err
conf_issuers_read(
    struct conf_issuers *all, struct json_value v, struct conf_fault *fault)
{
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
free_issuer(struct conf_issuer *c)
{
	size_t i;

	for (i = 0; i < ARRAY_SIZE(issuer_members); i++) {
		void *field = (char *)c + issuer_members[i].field;

		if (issuer_members[i].read == conf_read_text)
			free(*(char **)field);
		else if (issuer_members[i].read == read_one_or_more)
			conf_names_free(*(struct conf_names *)field);
	}
	for (i = 0; i < c->nroles; i++) {
		free(c->roles[i].name);
		conf_names_free(c->roles[i].groups);
	}
	free(c->roles);
}

void
conf_issuers_fini(struct conf_issuers *all)
{
	while (all->n > 0)
		free_issuer(&all->items[--all->n]);
	free(all->items);
	all->items = NULL;
}
