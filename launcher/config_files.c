#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "launcher/arena.h"
#include "launcher/child.h"
#include "launcher/config_files.h"
#include "launcher/console.h"
#include "launcher/plan.h"
#include "launcher/settings/sources.h"
#include "lib/config/conf.h"
#include "lib/config/settings.h"
#include "lib/encoding.h"
#include "lib/files/data_folder.h"
#include "lib/shell_word.h"
#include "lib/program_path.h"

/* An image's RILL_CONFIG names this link, so that rillctl finds the node. */
#define CONFIG_LINK "/run/rill/rill.json"

/* Only the gateway can open the socket; its PROXY header names the client. */
#define BEHIND_GATEWAY                                      \
	"server.modules += ( \"mod_extforward\" )\n"        \
	"extforward.forwarder = ( \"all\" => \"trust\" )\n" \
	"extforward.headers = ()\n"                         \
	"extforward.hap-PROXY = \"enable\"\n"               \
	"extforward.hap-PROXY-ssl-client-verify = \"enable\""

#define SPAWN                                           \
	"\"bin-path\" => \"%s\",\n"                     \
	"        \"bin-environment\" => (\n"            \
	"            \"" CONF_LAUNCHED "\" => \"1\",\n" \
	"            \"RILL_WORKER\" => \"%s\",\n"      \
	"            \"RILL_CONFIG\" => \"%s\"\n"       \
	"        ),\n"                                  \
	"        \"min-procs\" => %d,\n"                \
	"        \"max-procs\" => %d,\n"                \
	"        \"kill-signal\" => 15,"

/* The caller frees it. */
static struct conf *
read_or_die(const char *path)
{
	char why[CONF_WHY_SIZE];
	struct conf *conf = NULL;

	if (conf_read(&conf, path, why) != ERR_OK)
		console_die("%s", why);
	return conf;
}

/* A conf_visit_f: take a path as lib/config has resolved it. */
static void
replace_path(void *settings, const struct conf_setting *s)
{
	char *const *path = conf_setting_path(s);
	json_t *object = settings;

	if (path == NULL)
		return;
	if (s->section != NULL)
		object = json_object_get(object, s->section->name);
	if (json_is_array(object))
		object = json_array_get(object, s->index);
	if (json_object_set_new(object, s->member->name, json_string(*path)) !=
	    0)
		console_die("the path of \"%s\" is not UTF-8", s->member->name);
}

/*
 * Dies if the settings are invalid.  A relative path starts from the current
 * folder, and would mean something else in the generated file.
 */
static void
resolve_settings(json_t *settings)
{
	char *text = json_dumps(settings, 0), *here = getcwd(NULL, 0);
	struct conf *conf = NULL;
	struct conf_fault fault;

	if (text == NULL)
		console_die("cannot check the settings: out of memory");
	if (conf_parse(&conf, slice_str(text), here, &fault) != ERR_OK)
		console_die("%s", fault.why);
	conf_settings_each(conf, replace_path, settings);
	conf_free(&conf);
	free(here);
	free(text);
}

void
config_files_read(struct plan *p)
{
	struct conf *conf;
	json_error_t error;
	json_t *given;

	if (p->named_data != NULL)
		console_die("%s names the data folder, so set \"data\" in a "
			    "copy of that file, or leave out %s",
		    p->given_config, p->named_data);
	conf = read_or_die(p->given_config);
	given = json_loads(
	    encoding_skip_bom(arena_read_file(p->given_config)).p, 0, &error);
	if (given == NULL)
		console_die(
		    "%s:%d: %s", p->given_config, error.line, error.text);
	conf_settings_each(conf, replace_path, given);
	p->named_data = arena_printf("%s", conf->data);
	json_object_update_missing(p->settings, given);
	sources_note_all(p, arena_absolute(p->given_config));
	json_decref(given);
	conf_free(&conf);
}

void
config_files_read_default(struct plan *p)
{
	const char *path = conf_path(NULL);

	if (p->named_data != NULL || p->as_kurrentdb || p->is_make_run ||
	    strcmp(path, CONFIG_LINK) == 0)
		return;
	if (strcmp(path, program_path_config()) == 0 &&
	    (p->default_data != NULL || access(path, F_OK) != 0))
		return;
	p->given_config = path;
	config_files_read(p);
}

/* In place, so that it fits on a full disk.  Returns the path. */
static const char *
generate(const struct plan *p, const char *name, const char *text)
{
	const char *path = arena_printf("%s/%s", p->run, name);
	FILE *file = fopen(path, "we");

	if (file == NULL || fprintf(file, "%s\n", text) < 0 ||
	    fclose(file) != 0)
		console_die("cannot write %s: %m", path);
	return path;
}

static const char *
generate_json(const struct plan *p, const char *name, const json_t *json)
{
	char *text = json_dumps(json, JSON_INDENT(2));
	const char *path;

	if (text == NULL)
		console_die("cannot write %s: out of memory", name);
	path = generate(p, name, text);
	free(text);
	return path;
}

static bool
replace_link(const char *target, const char *link)
{
	unlink(link);
	return symlink(target, link) == 0;
}

static void
complete_settings(struct plan *p)
{
	json_t *cluster = json_object_get(p->settings, "cluster");
	bool is_secure = plan_has_tls(p) && !p->tcp.is_plain;
	const char *path;

	if (json_object_set_new(p->settings, "data", json_string(p->store)) !=
	    0)
		console_die("the path of the data folder is not UTF-8");
	/* A file's list of nodes has this one's URL. */
	if (p->given_config == NULL || cluster == NULL)
		plan_default(
		    p, "url", json_string(plan_url(p, p->local, p->port)));
	plan_default(p, "tcp_port", json_integer(is_secure ? 0 : p->tcp.port));
	if (is_secure)
		plan_default(p, "secure_tcp_port", json_integer(p->tcp.port));
	if (p->cluster_secret == NULL)
		return;
	path = generate(p, "cluster.secret",
	    arena_printf(PLAN_CLUSTER_SECRET, p->cluster_secret));
	json_object_set_new(cluster, "secret_file", json_string(path));
}

/* In a string of lighttpd's, a backslash is special only before a quote. */
static const char *
escaped(const char *path)
{
	return arena_replace(path, "\"", "\\\"");
}

/* bin-path cannot have blanks, so it is a link in lighttpd's current folder. */
static const char *
name_tether(const struct plan *p)
{
	const char *tether = p->programs.tether;

	if (replace_link(tether, arena_printf("%s/worker", p->run)))
		return "./worker";
	if (strpbrk(tether, " \t") != NULL)
		console_die("cannot create a symbolic link in %s: %m; without "
			    "one, the path %s cannot have blanks",
		    p->run, tether);
	return tether;
}

static void
write_lighttpd_config(struct plan *p)
{
	const char *text = arena_read_file(p->programs.lighttpd_template).p;

	if (p->is_make_run)
		p->error_log = arena_printf("%s/lighttpd.log", p->run);
	text = arena_replace(text, "@errorlog@",
	    p->is_make_run ? escaped(p->error_log)
			   : arena_printf("/proc/self/fd/%d", CHILD_LOG_FD));
	text = arena_replace(text, "\"127.0.0.1\"",
	    arena_printf("\"%s\"\n" BEHIND_GATEWAY, escaped(p->web_socket)));
	text = arena_replace(text, "@port@", arena_printf("%d", p->port));
	text = arena_replace(text, "@folder@", escaped(p->run));
	/* The files of a UI that is turned off are looked for in vain. */
	text = arena_replace(text, "@web@",
	    plan_disables(p, "/web") ? "/nonexistent"
				     : escaped(p->programs.web));
	text = arena_replace(text, "@socket@", escaped(p->worker_socket));
	text = arena_replace(text, "@spawn@",
	    arena_printf(SPAWN, escaped(name_tether(p)),
		escaped(p->programs.worker), escaped(p->config), p->workers,
		p->workers));
	/* Large bodies are spooled, and a container's root may be read-only. */
	if (access("/var/tmp", W_OK) != 0)
		text = arena_printf(
		    "%sserver.upload-dirs = ( \"%s\" )", text, escaped(p->run));
	p->lighttpd_config = generate(p, "lighttpd.conf", text);
}

void
config_files_write(struct plan *p)
{
	struct conf *checked;

	complete_settings(p);
	resolve_settings(p->settings);
	sources_note_all(p, "chosen by rill");
	p->config = generate_json(p, "rill.json", p->settings);
	generate_json(p, DATA_RUN_SOURCES, p->sources);
	checked = read_or_die(p->config);
	if (!p->is_what_if)
		console_open(checked);
	conf_free(&checked);
	/* For rillctl: the setting url may not be reachable from here. */
	generate(p, "url", plan_url(p, p->local, p->port));
	if (!p->is_what_if && strcmp(conf_path(NULL), CONFIG_LINK) == 0 &&
	    !replace_link(p->config, CONFIG_LINK))
		console_print("rillctl needs --config %s here",
		    arena_take(shell_word(p->config)));
	p->web_socket = arena_printf("%s/http.socket", p->sockets);
	p->worker_socket = arena_printf("%s/worker.socket", p->sockets);
	write_lighttpd_config(p);
}
