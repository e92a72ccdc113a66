#include "config.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "launcher/arena.h"
#include "launcher/command_line.h"
#include "launcher/console.h"
#include "launcher/health.h"
#include "launcher/network.h"
#include "launcher/plan.h"
#include "launcher/settings/env_overrides.h"
#include "launcher/settings/sources.h"
#include "lib/command_word.h"
#include "lib/config/conf.h"
#include "lib/encoding.h"
#include "lib/shell_word.h"

#define DIGITS "0123456789"

static const char help[] =
    "usage: rill [OPTION]... DATA\n"
    "       rill [OPTION]... --config FILE\n"
    "       rill [OPTION]... --temporary\n"
    "\n"
    "Runs a node in the foreground until Ctrl-C or SIGTERM, with its data in\n"
    "the folder DATA. HTTP and gRPC share one port; TCP clients use another.\n"
    "\n"
    "  --listen ADDRESS  where to listen; default 127.0.0.1, this machine\n"
    "                    only. 0.0.0.0 is every IPv4 address, and ::\n"
    "                    includes IPv6\n"
    "  --port N          the port for HTTP and gRPC; default 2113. With 0,\n"
    "                    it and the port of --tcp are free ones\n"
    "  --tcp [ADDRESS:]PORT\n"
    "                    where to serve the TCP protocol, or off. A port\n"
    "                    alone uses the address of --listen. The default is\n"
    "                    127.0.0.1:1113 if that is free; 0 is a free port\n"
    "  --proxy ADDRESS[/BITS]\n"
    "                    a load balancer that sends a PROXY protocol header\n"
    "                    to --port; can be repeated. The node's own programs\n"
    "                    send none, so do not name their address\n"
    "  --tcp-proxy ADDRESS[/BITS]\n"
    "                    the same for --tcp; none refuses all such headers\n"
    "  --workers N       the number of worker processes; default 1\n"
    "  --config FILE     a rill.json(5), or KurrentDB's YAML file\n"
    "  --set KEY=VALUE   a setting from rill.json(5), as JSON or plain text:\n"
    "                    --set threads=64, --set url=https://rill.example\n"
    "  --dev             make a certificate in DATA/certificates, serve TLS\n"
    "                    and require sign-in\n"
    "  --insecure        on loopback, give gRPC and TCP clients full access.\n"
    "                    On other addresses, or with KurrentDB's settings,\n"
    "                    give it to ALL clients\n"
    "  --copy            run a copy of a store or of a backup: it changes no\n"
    "                    backup, runs no connector and joins no cluster. DATA\n"
    "                    stays a copy until you remove its file is-copy\n"
    "  --temporary       for tests: keep the store in a temporary folder,\n"
    "                    and remove it at the end. `rillctl reset` empties it\n"
    "  --ready-fd N      once appends succeed, write a line of JSON with url,\n"
    "                    connectionString, tcp, data and pid to this\n"
    "                    descriptor, and close it\n"
    "  --parent PID      stop when that process ends\n"
    "  --no-projector    do not run JavaScript projections\n"
    "  --no-connector    do not run connectors\n"
    "  --move-ahead      copy the closed chunks of the KurrentDB that runs on\n"
    "                    DATA, and exit; the first start copies only the rest\n"
    "  --what-if         check the settings as a start does, print them,\n"
    "                    and exit; nothing is created or changed\n"
    "  --write-config FILE\n"
    "                    put KurrentDB's settings into the rill.json of the\n"
    "                    systemd services, and exit\n"
    "  --default-data FOLDER\n"
    "                    for images: used if no other volume is mounted\n"
    "  --prefer-data FOLDER\n"
    "                    for images: KurrentDB's folder to use if no volume\n"
    "                    is named\n"
    "  --health-check    exit with 0 if the node in this container is live\n"
    "  --help            show this and exit\n"
    "  --version         show the version and exit\n"
    "\n"
    "KurrentDB's flags and its KURRENTDB_* and EVENTSTORE_* variables work\n"
    "too.\n"
    "`make run` accepts LISTEN=, PORT=, TCP=, WORKERS=, INSECURE=1 and "
    "DATA=.\n";

/* The .NET client's test fixtures look for the second line. */
static const char version[] =
    "rill " PACKAGE_VERSION "\n"
    "KurrentDB version " CONF_KURRENTDB_VERSION " compatible";

static const char *const with_value[] = {"--listen", "--port", "--tcp",
    "--proxy", "--tcp-proxy", "--workers", "--config", "--set",
    "--default-data", "--prefer-data", "--write-config", "--ready-fd",
    "--parent", NULL};

struct parser {
	struct plan *plan;
	struct overrides *overrides;
	json_t *given; /* the last value of each option */
	bool is_copy;
};

/* The last value counts, so that a user can override what an image passes. */
static void
record_option(struct parser *p, const char *option, const char *value)
{
	const char *before =
	    json_string_value(json_object_get(p->given, option));

	if (before != NULL && strcmp(before, value) != 0)
		console_warn(
		    "%s is repeated; using %s, not %s", option, value, before);
	json_object_set_new(p->given, option, json_string_nocheck(value));
}

static const char *
last_value(const struct parser *p, const char *option, const char *otherwise)
{
	const char *value =
	    json_string_value(json_object_get(p->given, option));

	return value != NULL ? arena_printf("%s", value) : otherwise;
}

/* Text needs no quotes, since the shell would take them away. */
static void
parse_setting(struct parser *p, const char *text)
{
	size_t n = strcspn(text, "=");
	const char *key = arena_printf("%.*s", (int)n, text), *value;
	json_error_t error;
	json_t *json;

	if (n == 0 || text[n] != '=')
		console_die("--set takes KEY=VALUE, not '%s'", text);
	value = text + n + 1;
	if (strcmp(key, "data") == 0)
		console_die("name the data folder without --set: %s",
		    plan_hint(p->plan, "data", arena_take(shell_word(value))));
	json =
	    json_loads(value, JSON_DECODE_ANY | JSON_REJECT_DUPLICATES, &error);
	if (json == NULL && strspn(value + strspn(value, " \t\n"), "[{\"") > 0)
		console_die("--set %s: invalid JSON: %s", key, error.text);
	if (json_object_set_new(p->plan->settings, key,
		json != NULL ? json : json_string(value)) != 0)
		console_die("--set %s: the text is not UTF-8", key);
	record_option(p, arena_printf("--set %s", key), value);
}

static void
parse_proxy(const char **list, const char *option, const char *value)
{
	if (strcmp(value, "none") != 0 &&
	    (*value == '\0' ||
		value[strspn(value, DIGITS "abcdefABCDEF:./")] != '\0'))
		console_die("%s takes an IP address, a network such as "
			    "10.0.0.0/24, or none",
		    option);
	*list = arena_printf("%s,proxy=%s", *list, value);
}

static void
parse_valued(struct parser *p, const char *option, const char *value)
{
	if (value == NULL)
		console_die("%s needs a value", option);
	if (strcmp(option, "--set") == 0)
		parse_setting(p, value);
	else if (strcmp(option, "--proxy") == 0)
		parse_proxy(&p->plan->proxies, option, value);
	else if (strcmp(option, "--tcp-proxy") == 0)
		parse_proxy(&p->plan->tcp.proxies, option, value);
	else
		record_option(p, option, value);
}

static void
exit_if_asked(const char *word)
{
	if (strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0)
		exit(fputs(help, stdout) < 0);
	if (strcmp(word, "--version") == 0)
		exit(puts(version) < 0);
	if (strcmp(word, "--health-check") == 0)
		exit(health_check() ? EXIT_SUCCESS : EXIT_FAILURE);
}

/* .NET needs no dashes in NodePort=2113, and also takes /NodePort=2113. */
static bool
is_dashless_flag(const char *word)
{
	const char *start = word + (*word == '/');
	size_t n = strcspn(start, "=");
	const char *name = arena_printf("%.*s", (int)n, start);

	return start[n] == '=' &&
	       setting_table_find(setting_table_strip_root(name)).row != NULL;
}

/* Returns how many words it has used. */
static int
parse_argument(struct parser *p, const char *word, const char *next)
{
	size_t i, n = strcspn(word, "=");

	exit_if_asked(word);
	for (i = 0; with_value[i] != NULL; i++)
		if (slice_is(slice(word, n), with_value[i])) {
			parse_valued(p, with_value[i],
			    word[n] == '=' ? word + n + 1 : next);
			return word[n] == '=' ? 1 : 2;
		}
	if (strcmp(word, "--no-projector") == 0)
		p->plan->wants_projector = false;
	else if (strcmp(word, "--no-connector") == 0)
		p->plan->wants_connector = false;
	else if (strcmp(word, "--copy") == 0)
		p->is_copy = true;
	else if (strcmp(word, "--temporary") == 0)
		p->plan->wants_temporary = p->plan->is_temporary = true;
	else if (strcmp(word, "--move-ahead") == 0)
		p->plan->move.is_ahead = true;
	else if (*word == '-' || is_dashless_flag(word))
		return overrides_add_flag(p->overrides, word, next);
	else if (command_word_meant(word) != NULL)
		console_die("\"%s\" looks like a command, but rill only runs a "
			    "node: see `rill --help` and `rillctl help`. For a "
			    "new data folder of that name, write ./%s",
		    word, word);
	else if (p->plan->named_data != NULL)
		console_die("expected one data folder, but got %s and %s",
		    p->plan->named_data, word);
	else if (*word != '\0')
		p->plan->named_data = word;
	return 1;
}

static int
require_number(const char *name, const char *text, int min, int max)
{
	long n = strtol(text, NULL, 10);

	if (*text == '\0' || text[strspn(text, DIGITS)] != '\0' || n < min ||
	    n > max)
		console_die("%s must be a number from %d to %d, not '%s'", name,
		    min, max, text);
	return (int)n;
}

/* All of the node's programs share the standard descriptors. */
static void
parse_parent(struct parser *p)
{
	const char *pid = last_value(p, "--parent", NULL);
	const char *fd = last_value(p, "--ready-fd", NULL);

	parent_init(&p->plan->parent,
	    pid != NULL ? require_number("--parent", pid, 1, INT_MAX) : 0,
	    fd != NULL
		? require_number("--ready-fd", fd, STDERR_FILENO + 1, INT_MAX)
		: -1);
}

/* KurrentDB has the same option, for its YAML file. */
static void
parse_config(struct parser *p, const char *path)
{
	const char *text = encoding_skip_bom(arena_read_file(path)).p;
	const char *dot = strrchr(path, '.');

	if ((dot != NULL && strcmp(dot, ".json") == 0) ||
	    (text[strspn(text, " \t\r\n")] == '{' &&
		strstr(text, "\"data\"") != NULL))
		p->plan->given_config = path;
	else
		overrides_add_flag(
		    p->overrides, arena_printf("--config=%s", path), NULL);
}

void
command_line_read(struct plan *plan, struct overrides *o, char **arguments)
{
	struct parser p = {
	    .plan = plan, .overrides = o, .given = json_object()};
	const char *listen, *config;

	*plan = (struct plan){.is_make_run = getenv("RILL_MAKE_RUN") != NULL,
	    .proxies = "",
	    .tcp.proxies = "",
	    .wants_projector = true,
	    .wants_connector = true,
	    .settings = json_object(),
	    .sources = json_object()};
	console_init(plan->settings, plan->is_make_run);
	while (*arguments != NULL)
		arguments += parse_argument(&p, arguments[0], arguments[1]);
	listen = last_value(&p, "--listen", "127.0.0.1");
	if ((plan->listen = network_resolve(listen)) == NULL)
		console_die(
		    "LISTEN must be an address of this machine, not '%s'",
		    listen);
	plan->local = network_is_wildcard(plan->listen) ? "127.0.0.1" : listen;
	plan->port =
	    require_number("PORT", last_value(&p, "--port", "2113"), 0, 65535);
	plan->workers = require_number(
	    "WORKERS", last_value(&p, "--workers", "1"), 1, PLAN_MAX_WORKERS);
	plan->tcp.option = last_value(&p, "--tcp", plan->port == 0 ? "0" : "");
	parse_parent(&p);
	plan->preferred_data = last_value(&p, "--prefer-data", NULL);
	plan->default_data = last_value(&p, "--default-data", NULL);
	plan->written_config = last_value(&p, "--write-config", NULL);
	if ((config = last_value(&p, "--config", NULL)) != NULL)
		parse_config(&p, config);
	if (p.is_copy) {
		json_object_set_new(plan->settings, "copy", json_true());
		sources_note(plan, "copy", "--copy");
	}
	sources_note_all(plan, "--set");
	json_decref(p.given);
}

/* What --temporary contradicts, or NULL. */
static const char *
find_lasting(const struct plan *p)
{
	if (p->given_config != NULL)
		return "a rill.json, which names a data folder; use --set";
	if (p->named_data != NULL || p->db != NULL)
		return arena_printf("the data folder %s; leave out one of them",
		    p->db != NULL ? p->db : p->named_data);
	if (plan_has_cluster(p))
		return "a cluster; give each member a data folder";
	if (plan_has_backup(p))
		return "a backup; remove backup_url and backup_folder";
	if (p->move.is_ahead || plan_is_copy(p))
		return "--copy or --move-ahead, which need a data folder";
	return NULL;
}

void
command_line_check(const struct plan *p)
{
	const bool is_watched = p->parent.pid != 0 || p->parent.ready_fd >= 0;
	const char *lasting = p->wants_temporary ? find_lasting(p) : NULL;

	if (lasting != NULL)
		console_die("--temporary makes a new store and removes it at "
			    "the end, so it cannot go with %s",
		    lasting);
	if (p->port == 0 && plan_has_cluster(p))
		console_die("the members of a cluster must keep their "
			    "addresses, so --port cannot be 0");
	if (p->written_config != NULL &&
	    (p->wants_temporary || p->port == 0 || is_watched))
		console_die("--write-config is for the services, which have no "
			    "--temporary, --port 0, --ready-fd or --parent");
	if (p->move.is_ahead && p->parent.ready_fd >= 0)
		console_die(
		    "--move-ahead runs no node, so leave out --ready-fd");
	if (p->parent.ready_fd >= 0 &&
	    (plan_disables(p, "/health") || plan_disables(p, "/health/live")))
		console_die("--ready-fd needs /health/live; take it out of "
			    "disabled_routes");
}
