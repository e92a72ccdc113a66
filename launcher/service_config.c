#include "config.h"

#include <errno.h>
#include <glob.h>
#include <grp.h>
#include <libgen.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "launcher/arena.h"
#include "launcher/console.h"
#include "launcher/network.h"
#include "launcher/plan.h"
#include "launcher/service_config.h"
#include "lib/array_size.h"
#include "lib/config/conf.h"
#include "lib/config/settings.h"
#include "lib/config/tls.h"
#include "lib/encoding.h"
#include "lib/files/files.h"
#include "lib/json/object.h"

#define NODE_USER     "rill"
#define GATEWAY_GROUP "rill-gateway"

/* Added to the name of a file as it was before the first run. */
#define EARLIER ".before-switch"

#define AUTHORITIES "kurrentdb-authorities"

#define MAX_FILES 256

enum readers { READERS_ALL, READERS_NODE, READERS_NODE_AND_GATEWAY };

struct service_file {
	const char *path;
	struct slice contents;
	enum readers readers;
	const char *origin; /* of a copy; or NULL */
};

struct service_config {
	struct plan *plan;
	const char *folder; /* of rill.json */
	struct service_file files[MAX_FILES];
	size_t n;
};

/* Returns the path. */
static const char *
add_file(struct service_config *c, struct service_file file)
{
	if (c->n == ARRAY_SIZE(c->files))
		console_die("there are too many certificates to copy; put the "
			    "trusted ones into one file");
	c->files[c->n++] = file;
	return file.path;
}

static const char *
add_copy(struct service_config *c, const char *origin, const char *name)
{
	return add_file(c, (struct service_file){
			       .path = arena_printf("%s/%s", c->folder, name),
			       .contents = arena_read_file(origin),
			       .readers = READERS_NODE_AND_GATEWAY,
			       .origin = origin});
}

static bool
is_folder(const char *path)
{
	struct stat st;

	return stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

static const char *
add_copies(struct service_config *c, const char *folder, const char *name)
{
	const char *path;
	glob_t found;
	size_t i;

	if (glob(arena_printf("%s/*", folder), 0, NULL, &found) != 0)
		console_die("%s has no certificates", folder);
	for (i = 0; i < found.gl_pathc; i++) {
		path = arena_printf("%s", found.gl_pathv[i]);
		/* The authority's key often lies beside its certificate. */
		if (!is_folder(path) &&
		    strstr(arena_read_file(path).p, "PRIVATE KEY-----") == NULL)
			add_copy(c, path,
			    arena_printf("%s%s", name, strrchr(path, '/')));
	}
	globfree(&found);
	return arena_printf("%s/%s", c->folder, name);
}

/* KurrentDB's files are closed to other users, and go with its package. */
static void
adopt_tls_file(struct service_config *c, const char *key, const char *name)
{
	json_t *tls = json_object_get(c->plan->settings, "tls");
	const char *path = json_string_value(json_object_get(tls, key)),
		   *ending;

	if (path == NULL || files_lie_within(path, "/etc/ssl/certs"))
		return;
	path = arena_printf("%s", path);
	ending = strrchr(strrchr(path, '/'), '.');
	json_object_set_new(tls, key,
	    json_string(is_folder(path)
			    ? add_copies(c, path, name)
			    : add_copy(c, path,
				  arena_printf("%s%s", name,
				      ending != NULL ? ending : ""))));
}

/* Have a key of the object name a file with the secret, if there is one. */
static void
adopt_secret(struct service_config *c, json_t *object, const char *key,
    struct service_file file)
{
	if (file.contents.p == NULL || object == NULL)
		return;
	file.path = arena_printf("%s/%s", c->folder, file.path);
	json_object_set_new(object, key, json_string(add_file(c, file)));
}

static struct service_file
describe_secret(const char *name, const char *text, enum readers readers)
{
	return (struct service_file){.path = name,
	    .contents = slice(text, text != NULL ? strlen(text) : 0),
	    .readers = readers};
}

static void
adopt_files(struct service_config *c)
{
	json_t *settings = c->plan->settings;
	const char *secret = c->plan->cluster_secret,
		   *key_file = json_string_value(
		       json_object_get(settings, "connector_key_file")),
		   *password = getenv(CONF_TLS_KEY_PASSWORD);

	adopt_tls_file(c, "certificate_file", "kurrentdb-certificate");
	adopt_tls_file(c, "key_file", "kurrentdb-key");
	adopt_tls_file(c, "ca_file", AUTHORITIES);
	adopt_secret(c, json_object_get(settings, "tls"), "password_file",
	    describe_secret("kurrentdb-key.password",
		password != NULL ? password : getenv(CONF_TLS_PASSWORD),
		READERS_NODE_AND_GATEWAY));
	adopt_secret(c, json_object_get(settings, "cluster"), "secret_file",
	    describe_secret("kurrentdb-cluster.secret",
		secret != NULL ? arena_printf(PLAN_CLUSTER_SECRET, secret)
			       : NULL,
		READERS_NODE));
	adopt_secret(c, settings, "connector_key_file",
	    describe_secret("kurrentdb-connector.key",
		key_file != NULL ? arena_read_file(key_file).p
				 : getenv(CONF_CONNECTOR_KEY),
		READERS_NODE));
	adopt_secret(c, json_array_get(json_object_get(settings, "issuers"), 0),
	    "client_secret_file",
	    describe_secret("kurrentdb-client.secret",
		getenv(CONF_CLIENT_SECRET), READERS_NODE));
}

/* The value of the gateway's --tcp.  *port is 0 if that is "off". */
static const char *
tcp_option(const struct plan *p, int *port)
{
	const char *address = p->tcp.option;

	*port = 0;
	if (strcmp(address, "off") == 0)
		return address;
	if (*address == '\0')
		address = network_join("127.0.0.1", PLAN_TCP_PORT);
	else if (strchr(address, ':') == NULL)
		address =
		    network_join(p->listen, (int)strtol(address, NULL, 10));
	*port = (int)strtol(strrchr(address, ':') + 1, NULL, 10);
	return arena_printf("%s%s", address, p->tcp.is_plain ? ",tls=off" : "");
}

static const char *
print_options(json_t *options)
{
	const char *text = "", *name;
	json_t *value;

	json_object_foreach(options, name, value) {
		text = arena_printf(
		    "%s %s %s", text, name, json_string_value(value));
	}
	return text;
}

/* The text with its line NAME=... replaced, or added. */
static const char *
set_variable(const char *text, const char *name, const char *value)
{
	const char *start = arena_printf("%s=", name), *result = "";
	const char *line = arena_printf("%s%s\n", start, value);
	struct slice rest = slice_str(text), each;

	while (rest.n > 0) {
		each = slice_take(&rest, '\n');
		if (slice_starts(each, start)) {
			result = arena_printf("%s%s", result, line);
			line = "";
		} else {
			result = arena_printf(
			    "%s%.*s\n", result, (int)each.n, each.p);
		}
	}
	return arena_printf("%s%s", result, line);
}

static void
describe_gateway(struct service_config *c)
{
	struct plan *p = c->plan;
	const bool is_secure = plan_has_tls(p) && !p->tcp.is_plain;
	const char *path = arena_printf(
	    "%s/default/rill-gateway", dirname(arena_printf("%s", c->folder)));
	const char *listen = network_join(p->listen, p->port), *options, *text;
	int port;

	options = arena_printf("--tcp %s%s", tcp_option(p, &port),
	    print_options(p->gateway_options));
	if (p->gossip_port != 0 && p->gossip_port != p->port)
		options = arena_printf("%s --listen %s", options,
		    network_join(p->listen, p->gossip_port));
	plan_default(p, "tcp_port", json_integer(is_secure ? 0 : port));
	plan_default(p, "secure_tcp_port", json_integer(is_secure ? port : 0));
	if (!files_may_exist(path)) {
		console_print(
		    "there is no %s; start rill-gateway with --listen "
		    "%s %s",
		    path, listen, options);
		return;
	}
	text = set_variable(arena_read_file(path).p, "LISTEN", listen);
	text = set_variable(text, "OPTIONS", arena_printf("\"%s\"", options));
	add_file(c,
	    (struct service_file){.path = path, .contents = slice_str(text)});
}

/* The caller releases it. */
static json_t *
load_current(const char *path)
{
	json_error_t error;
	json_t *current;

	if (!files_may_exist(path))
		console_die(
		    "%s is missing; install Rill's services first", path);
	current =
	    json_loads(encoding_skip_bom(arena_read_file(path)).p, 0, &error);
	if (current == NULL)
		console_die("%s:%d: %s", path, error.line, error.text);
	return current;
}

/* What an earlier run may have set, and this one does not, is as at first. */
static void
undo_earlier_run(const struct plan *p, json_t *current)
{
	const char *path = arena_printf("%s" EARLIER, p->written_config);
	const struct conf_member *m;
	json_t *first, *was, *is;

	if (!files_may_exist(path))
		return;
	first = load_current(path);
	for (m = conf_settings; m->name != NULL; m++) {
		was = json_object_get(first, m->name);
		is = json_object_get(current, m->name);
		if (m->kurrentdb_names == NULL || is == NULL ||
		    json_equal(is, was) || strcmp(m->name, "data") == 0 ||
		    json_object_get(p->settings, m->name) != NULL)
			continue;
		console_print(
		    "KurrentDB's settings do not set \"%s\", so it is "
		    "as in %s again",
		    m->name, path);
		if (was != NULL)
			json_object_set(current, m->name, was);
		else
			json_object_del(current, m->name);
	}
	json_decref(first);
}

/* The caller releases it. */
static json_t *
merge_settings(const struct plan *p)
{
	json_t *merged = load_current(p->written_config);
	const json_t *before = json_object_get(merged, "cluster"),
		     *after = json_object_get(p->settings, "cluster");

	if (before != NULL &&
	    (after == NULL || strcmp(object_text(before, "listen"),
				  object_text(after, "listen")) != 0))
		console_die("%s makes this node a member of a cluster at %s, "
			    "and KurrentDB's settings do not; if it has never "
			    "run as that, remove the section \"cluster\"",
		    p->written_config, object_text(before, "listen"));
	/* The services log to the journal, and may write nowhere else. */
	json_object_del(p->settings, "log_folder");
	undo_earlier_run(p, merged);
	json_object_update(merged, p->settings);
	return merged;
}

static void
describe_settings(struct service_config *c)
{
	struct plan *p = c->plan;
	struct conf *conf = NULL;
	struct conf_fault fault;
	json_t *merged;
	char *text;

	plan_default(p, "url", json_string(plan_url(p, p->local, p->port)));
	/* In a file the profile turns these on; see plan_apply_profile(). */
	plan_default(p, "strict_url", json_false());
	plan_default(p, "kurrentdb_limits", json_false());
	plan_default(p, "profile", json_string("kurrentdb"));
	merged = merge_settings(p);
	if ((text = json_dumps(merged, JSON_INDENT(2))) == NULL)
		console_die("cannot print the settings: out of memory");
	if (conf_parse(&conf, slice_str(text), c->folder, &fault) != ERR_OK)
		console_die(
		    "KurrentDB's settings do not go with those in %s: %s",
		    p->written_config, fault.why);
	add_file(c, (struct service_file){.path = p->written_config,
			.contents = slice_str(arena_printf("%s\n", text))});
	conf_free(&conf);
	json_decref(merged);
	free(text);
}

/* Without the package's users, a secret stays its writer's. */
static bool
grant(int fd, enum readers readers)
{
	const struct passwd *node = getpwnam(NODE_USER);
	const struct group *gateway = getgrnam(GATEWAY_GROUP);

	if (readers == READERS_ALL)
		return fchmod(fd, 0644) == 0;
	if (node == NULL || geteuid() != 0)
		return true;
	return fchown(fd, node->pw_uid,
		   readers == READERS_NODE || gateway == NULL
		       ? node->pw_gid
		       : gateway->gr_gid) == 0 &&
	       fchmod(fd, 0440) == 0;
}

/* A file for all keeps the owner and the mode that it was given. */
static bool
set_access(int fd, const struct service_file *f)
{
	struct stat st;

	if (f->readers != READERS_ALL || stat(f->path, &st) != 0)
		return grant(fd, f->readers);
	return (geteuid() != 0 || fchown(fd, st.st_uid, st.st_gid) == 0) &&
	       fchmod(fd, st.st_mode & ALLPERMS) == 0;
}

static void
write_file(const struct service_file *f)
{
	const char *folder = dirname(arena_printf("%s", f->path));
	struct files_draft draft = {.path = arena_printf("%s.part", f->path)};
	int error;

	if (mkdir(folder, 0755) == 0)
		chmod(folder, 0755);
	if (f->readers == READERS_ALL &&
	    link(f->path, arena_printf("%s" EARLIER, f->path)) != 0 &&
	    errno != EEXIST)
		console_die("cannot write to %s: %m", folder);
	if ((error = files_begin(&draft)) == 0) {
		error = files_add(&draft, f->contents.p, f->contents.n);
		if (error == 0 && !set_access(draft.fd, f))
			error = errno;
		if (files_end(&draft, error == 0) != 0 && error == 0)
			error = EIO;
	}
	if (error == 0 && rename(draft.path, f->path) != 0)
		error = errno;
	if (error != 0 || (error = files_flush_names(folder)) != 0)
		console_die("cannot write %s: %s", f->path, strerror(error));
}

/* A files_each_f.  The whole folder is trusted, so an earlier copy must go. */
static bool
remove_if_stale(void *config, const char *name)
{
	const struct service_config *c = config;
	const char *path =
	    arena_printf("%s/" AUTHORITIES "/%s", c->folder, name);
	size_t i;

	for (i = 0; i < c->n; i++)
		if (strcmp(c->files[i].path, path) == 0)
			return true;
	if (!c->plan->is_what_if && unlink(path) != 0)
		console_die("cannot remove %s: %m", path);
	console_print("%s %s, which KurrentDB's settings do not trust",
	    c->plan->is_what_if ? "would remove" : "removed", path);
	return true;
}

static void
report_file(const struct service_file *f, bool is_written)
{
	const char *verb = is_written ? "wrote" : "would write";

	if (f->origin != NULL)
		console_print("%s %s, a copy of %s; renew the copy from now on",
		    verb, f->path, f->origin);
	else if (f->readers != READERS_ALL)
		console_print("%s %s", verb, f->path);
	else
		console_print("%s %s; the first version is kept as %s" EARLIER,
		    verb, f->path, f->path);
}

/* What rill(1) would do by options or variables. */
static void
report_remainder(const struct plan *p)
{
	if (!p->wants_projector)
		console_print(
		    "to keep them off, do not install rill-projections");
	else if (json_object_size(p->projector_options) > 0)
		console_print("projections get Rill's limits; for KurrentDB's, "
			      "give rill-projector these options:%s",
		    print_options(p->projector_options));
	if (!p->wants_connector)
		console_print("connectors were off; to keep them off, run: "
			      "systemctl disable --now rill-connector");
	if (getenv(CONF_ADMIN_PASSWORD) != NULL ||
	    getenv(CONF_OPS_PASSWORD) != NULL)
		console_warn("WARNING: the default passwords are not written. "
			     "Accounts that were moved in keep theirs; for any "
			     "other, run `sudo rillctl user passwd LOGIN`");
	if (getenv(CONF_OTLP_HEADERS) != NULL)
		console_warn(
		    "WARNING: the headers for OpenTelemetry are not "
		    "written; give rill-fcgi the variable " CONF_OTLP_HEADERS);
	if (plan_disables(p, "/web"))
		console_warn(
		    "WARNING: the web UI was off; remove /web from the "
		    "web server's configuration too");
}

int
service_config_write(struct plan *p)
{
	static struct service_config c;
	size_t i;

	if (!p->as_kurrentdb)
		console_die("found none of KurrentDB's settings; name its "
			    "configuration file, such as "
			    "/etc/kurrentdb/kurrentdb.conf");
	if (p->is_dev || p->is_temporary)
		console_die(
		    "the settings Dev and MemDb are for a node that you "
		    "start by hand; give these settings to rill instead");
	p->written_config = arena_absolute(p->written_config);
	c.plan = p;
	c.folder = dirname(arena_printf("%s", p->written_config));
	adopt_files(&c);
	describe_gateway(&c);
	describe_settings(&c);
	/* rill.json is the last, so it never names a file that is missing. */
	for (i = 0; i < c.n; i++) {
		if (!p->is_what_if)
			write_file(&c.files[i]);
		report_file(&c.files[i], !p->is_what_if);
	}
	files_each(
	    arena_printf("%s/" AUTHORITIES, c.folder), remove_if_stale, &c);
	report_remainder(p);
	if (p->is_what_if)
		return fputs(c.files[c.n - 1].contents.p, stdout) < 0;
	console_print("the node will listen on %s once you run: sudo systemctl "
		      "restart rill.target",
	    network_join(p->listen, p->port));
	return EXIT_SUCCESS;
}
