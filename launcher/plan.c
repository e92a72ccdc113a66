#include "config.h"

#include <ctype.h>

#include "launcher/arena.h"
#include "launcher/console.h"
#include "launcher/network.h"
#include "launcher/plan.h"
#include "lib/config/conf.h"
#include "lib/config/text.h"

void
plan_default(struct plan *p, const char *key, json_t *value)
{
	if (json_object_get(p->settings, key) == NULL)
		json_object_set(p->settings, key, value);
	json_decref(value);
}

void
plan_require(struct plan *p, const char *key, json_t *value)
{
	const json_t *set = json_object_get(p->settings, key);

	if (set != NULL && !json_equal(set, value))
		console_die("the key \"%s\" contradicts KurrentDB's settings "
			    "above; remove one or the other",
		    key);
	plan_default(p, key, value);
}

void
plan_apply_profile(struct plan *p)
{
	json_t *defaults = json_loads(CONF_KURRENTDB_DEFAULTS, 0, NULL);

	/* KurrentDB's settings turn these on only with an address or a size. */
	json_object_del(defaults, "strict_url");
	json_object_del(defaults, "kurrentdb_limits");
	if (p->as_kurrentdb && json_object_get(p->settings, "profile") != NULL)
		plan_require(p, "profile", json_string("kurrentdb"));
	if (p->as_kurrentdb || plan_sets(p, "profile", "kurrentdb"))
		json_object_update_missing(p->settings, defaults);
	json_decref(defaults);
}

bool
plan_has_tls(const struct plan *p)
{
	return p->is_dev || json_object_get(p->settings, "tls") != NULL;
}

bool
plan_has_cluster(const struct plan *p)
{
	return json_is_object(json_object_get(p->settings, "cluster"));
}

bool
plan_sets(const struct plan *p, const char *key, const char *value)
{
	const char *set = json_string_value(json_object_get(p->settings, key));

	return set != NULL && strcmp(set, value) == 0;
}

bool
plan_disables(const struct plan *p, const char *route)
{
	const json_t *routes = json_object_get(p->settings, "disabled_routes");
	const char *each;
	size_t i;

	for (i = 0; i < json_array_size(routes); i++) {
		each = json_string_value(json_array_get(routes, i));
		if (each != NULL && strcmp(each, route) == 0)
			return true;
	}
	return false;
}

const char *
plan_url(const struct plan *p, const char *host, int port)
{
	return arena_printf("%s://%s", plan_has_tls(p) ? "https" : "http",
	    network_join(host, port));
}

const char *
plan_public_host(const struct plan *p)
{
	const char *url =
	    json_string_value(json_object_get(p->settings, "url"));

	if (url == NULL || !conf_is_url(url))
		return p->local;
	url += strcspn(url, "/") + 2;
	if (*url == '[')
		return arena_printf(
		    "%.*s", (int)strcspn(url + 1, "]"), url + 1);
	return arena_printf("%.*s", (int)strcspn(url, ":/"), url);
}

const char *
plan_hint(const struct plan *p, const char *option, const char *value)
{
	char *variable = arena_printf("%s", option), *c;

	for (c = variable; *c != '\0'; c++)
		*c = (char)toupper((unsigned char)*c);
	if (p->is_make_run)
		return arena_printf("make run %s=%s", variable, value);
	if (strcmp(option, "data") == 0)
		return arena_printf("rill %s", value);
	if (strcmp(option, "insecure") == 0)
		return "rill --insecure";
	return arena_printf("rill --%s %s", option, value);
}
