#include "config.h"

#include <ctype.h>
#include <stdlib.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "launcher/arena.h"
#include "launcher/console.h"
#include "launcher/network.h"
#include "launcher/plan.h"
#include "launcher/settings/sources.h"
#include "lib/config/conf.h"
#include "lib/config/settings.h"
#include "lib/config/text.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/paths.inc"
#include "lib/program_path.h"

static const char *
search_path(const char *name)
{
	const char *path = getenv("PATH"), *found;
	struct slice folder,
	    rest = slice_str(arena_printf("%s:/usr/local/sbin:/usr/sbin:/sbin",
		path != NULL ? path : "/usr/local/bin:/usr/bin:/bin"));

	while (rest.n > 0) {
		folder = slice_take(&rest, ':');
		found = arena_printf("%.*s/%s", (int)folder.n, folder.p, name);
		if (access(found, X_OK) == 0)
			return arena_absolute(found);
	}
	return NULL;
}

/* In a build folder, the file "srcdir" beside rill names the source folder. */
static const char *
find_shared_files(void)
{
	const char *build = program_path_build();

	if (build == NULL)
		return arena_take(program_path_installed(RILL_DATADIR));
	return arena_read_file(arena_printf("%s/launcher/srcdir", build)).p;
}

/* The one that a build was configured with, or that came with this tree. */
static const char *
find_lighttpd(void)
{
	const char *path =
	    program_path_build() != NULL
		? RILL_LIGHTTPD
		: arena_take(program_path_installed(RILL_SBINDIR "/lighttpd"));

	return access(path, X_OK) == 0 ? path : search_path("lighttpd");
}

static void
refuse_without_lighttpd(void)
{
	struct utsname host;

	if (search_path("apt-get") != NULL)
		console_die("lighttpd is missing; install it with: sudo apt "
			    "install lighttpd");
	uname(&host);
	console_die(
	    "lighttpd is missing; install your system's package, or use "
	    "the archive rill-" PACKAGE_VERSION
	    "-linux-%s.tar.xz, which has it: see docs/archive.md",
	    host.machine);
}

static void
require_program(const char *path)
{
	if (access(path, X_OK) != 0)
		console_die("cannot run %s: %m", path);
}

void
plan_find_programs(struct programs *p)
{
	const char *share = find_shared_files();

	p->agent = arena_take(program_path_of(PROGRAM_AGENT));
	p->connector = arena_take(program_path_of(PROGRAM_CONNECTOR));
	p->gateway = arena_take(program_path_of(PROGRAM_GATEWAY));
	p->rillctl = arena_take(program_path_of(PROGRAM_RILLCTL));
	p->tether = arena_take(program_path_of(PROGRAM_TETHER));
	p->worker = arena_take(program_path_of(PROGRAM_WORKER));
	p->lighttpd_template = arena_printf("%s/www/lighttpd.conf.in", share);
	p->web = arena_printf("%s/www/web", share);
	p->projector = arena_printf("%s/projector/rill-projector.mjs", share);
	if (access(p->projector, F_OK) != 0)
		p->projector = NULL;
	if ((p->nodejs = search_path("nodejs")) == NULL)
		p->nodejs = search_path("node");
	if ((p->lighttpd = find_lighttpd()) == NULL)
		refuse_without_lighttpd();
	require_program(p->agent);
	require_program(p->gateway);
	require_program(p->worker);
	require_program(p->tether);
	/* The projector cannot tell from its source where the build is. */
	if (program_path_build() != NULL)
		setenv("RILL_TETHER", p->tether, 1);
}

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
	const struct conf_member *m;

	if (p->as_kurrentdb && json_object_get(p->settings, "profile") != NULL)
		plan_require(p, "profile", json_string("kurrentdb"));
	if (!p->as_kurrentdb && !plan_sets(p, "profile", "kurrentdb"))
		return;
	/* KurrentDB's settings turn two on only with an address or a size. */
	for (m = conf_settings; m->name != NULL; m++)
		if (m->in_profile != NULL &&
		    strcmp(m->name, "strict_url") != 0 &&
		    strcmp(m->name, "kurrentdb_limits") != 0)
			plan_default(p, m->name,
			    json_loads(m->in_profile, JSON_DECODE_ANY, NULL));
}

void
plan_apply_copy(struct plan *p)
{
	if (!plan_is_copy(p) && p->store != NULL &&
	    files_have(p->store, DATA_IS_COPY)) {
		json_object_set_new(p->settings, "copy", json_true());
		json_object_del(p->sources, "copy");
		sources_note(p, "copy", "the file " DATA_IS_COPY);
	}
	if (!plan_is_copy(p))
		return;
	json_object_del(p->settings, "cluster");
	p->cluster_secret = NULL;
}

bool
plan_is_copy(const struct plan *p)
{
	return json_is_true(json_object_get(p->settings, "copy"));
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
plan_has_backup(const struct plan *p)
{
	return json_is_string(json_object_get(p->settings, "backup_url")) ||
	       json_is_string(json_object_get(p->settings, "backup_folder"));
}

bool
plan_can_reset(const struct plan *p)
{
	return p->is_temporary && !plan_has_cluster(p) && !plan_has_backup(p) &&
	       !plan_disables(p, "/health") &&
	       !plan_disables(p, "/health/live");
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
