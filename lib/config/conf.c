#include "config.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "lib/config/relocate.h"
#include "lib/config/settings.h"
#include "lib/config/tls.h"
#include "lib/encoding.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/json/line_column.h"
#include "lib/json/string.h"
#include "lib/json/syntax_error.h"
#include "lib/memory_limit.h"
#include "lib/program_path.h"

#define MIB 1048576

/* A worker's budget, in largest appends: one is held twice while it arrives. */
#define INPUT_TIMES 3
#define UNSENT_MIB  256

/* For memory_limit_budget(). */
#define INPUT_PARTS  4
#define UNSENT_PARTS 8

/* A text while it is read. */
struct file {
	struct conf conf;
	struct conf_object object;
	const char *folder; /* see conf_parse() */
	struct conf_fault *fault;
	enum err placed; /* the first failure of place_path() */
};

/* Where a top-level member stands; NULL: it is absent. */
static const char *
find_seen(const struct file *f, const char *name)
{
	size_t i = 0;

	while (strcmp(conf_settings[i].name, name) != 0)
		i++;
	return f->object.seen[i];
}

/* What the file says itself wins, before or after "profile". */
static void
apply_profile(struct file *f)
{
	const struct conf_member *m;

	for (m = conf_settings; m->name != NULL; m++)
		if (m->in_profile != NULL && find_seen(f, m->name) == NULL)
			conf_member_set(m, &f->conf, m->in_profile);
}

/* Fill in the sizes that the file leaves out, to fit those that it has. */
static void
complete_sizes(struct conf *c)
{
	size_t largest;

	if (c->max_append_bytes == 0)
		c->max_append_bytes = c->max_body_bytes != 0
					  ? c->max_body_bytes
					  : CONF_APPEND_BYTES;
	if (c->max_body_bytes == 0)
		c->max_body_bytes = CONF_EVENT_BYTES;
	if (c->max_event_bytes == 0 && c->kurrentdb_limits)
		c->max_event_bytes = MIN(CONF_EVENT_BYTES, c->max_body_bytes);
	if (c->max_event_bytes == 0)
		c->max_event_bytes = MIN(CONF_EVENT_BYTES,
		    MIN(c->max_body_bytes, c->max_append_bytes));
	largest =
	    MAX(CONF_APPEND_BYTES, MAX(c->max_body_bytes, c->max_append_bytes));
	if (c->max_input_mb == 0)
		c->max_input_mb = memory_limit_budget(
		    (unsigned int)(INPUT_TIMES * largest / MIB), INPUT_PARTS);
	if (c->max_unsent_mb == 0)
		c->max_unsent_mb =
		    memory_limit_budget(UNSENT_MIB, UNSENT_PARTS);
}

static enum err
check_holds_event(struct file *f, const char *name, size_t bytes)
{
	const char *at = find_seen(f, name);

	if (bytes >= f->conf.max_event_bytes)
		return ERR_OK;
	return conf_refuse(f->fault,
	    at != NULL ? at : find_seen(f, "max_event_bytes"),
	    "\"%s\" must be at least \"max_event_bytes\", which is %zu, not "
	    "%zu",
	    name, f->conf.max_event_bytes, bytes);
}

/* The rules that are about more than one member. */
static enum err
check_whole(struct file *f, const char *end)
{
	const struct conf *c = &f->conf;
	enum err e;

	if (c->data == NULL)
		return conf_refuse(f->fault, end,
		    "\"data\" is missing; it must be " CONF_MUST_FOLDER);
	if (c->cluster != NULL && c->cluster->nseeds > 0 && c->url == NULL)
		return conf_refuse(f->fault, find_seen(f, "cluster"),
		    "with \"seeds\", the file needs a \"url\", at which "
		    "clients reach this node");
	if (c->cluster != NULL && c->cluster->use_tls &&
	    (c->tls == NULL || c->tls->ca_file == NULL))
		return conf_refuse(f->fault, find_seen(f, "cluster"),
		    "\"use_tls\" needs a \"tls\" section with a \"ca_file\"");
	if (c->local_segments_mb > 0 && c->backup_url == NULL)
		return conf_refuse(f->fault, find_seen(f, "local_segments_mb"),
		    "\"local_segments_mb\" needs a \"backup_url\", which keeps "
		    "the other segments");
	if (c->backup_drill_hours > 0 && c->backup_url == NULL)
		return conf_refuse(f->fault, find_seen(f, "backup_drill_hours"),
		    "\"backup_drill_hours\" needs a \"backup_url\", which the "
		    "drill restores");
	if (find_seen(f, "audit") == NULL)
		f->conf.audit = c->issuers.n > 0;
	if (c->profile == CONF_PROFILE_KURRENTDB)
		apply_profile(f);
	complete_sizes(&f->conf);
	e = check_holds_event(f, "max_body_bytes", c->max_body_bytes);
	return e != ERR_OK || c->kurrentdb_limits
		   ? e
		   : check_holds_event(
			 f, "max_append_bytes", c->max_append_bytes);
}

static enum err
read_document(struct file *f)
{
	const struct slice text = f->object.file;
	struct json_value document;
	struct json_fault fault;
	enum err e;

	if (!json_parse(&document, text, &fault))
		return conf_refuse(f->fault, text.p + fault.at,
		    "column %zu: %s", line_column_of(text, fault.at).column,
		    json_syntax_error(text, &fault));
	if (document.kind != JSON_KIND_OBJECT)
		return conf_refuse(f->fault, document.text.p,
		    "the file must contain one JSON object");
	if ((e = conf_read_members(&f->object, document, f->fault)) != ERR_OK)
		return e;
	f->conf.text = xstrndup(document.text.p, document.text.n);
	return check_whole(f, document.text.p + document.text.n - 1);
}

static bool
is_within(const char *path, const char *folder)
{
	const size_t n = strlen(folder);

	return strncmp(path, folder, n) == 0 &&
	       (path[n] == '/' || path[n] == '\0');
}

/*
 * A conf_visit_f.  "data" is the first row, so it is placed before the others.
 */
static void
place_path(void *file, const struct conf_setting *s)
{
	const char *top = (s->section != NULL ? s->section : s->member)->name;
	char **path = conf_setting_path(s), *given;
	struct file *f = file;

	if (path == NULL || f->placed != ERR_OK)
		return;
	if (**path != '/' && f->folder == NULL) {
		f->placed = conf_refuse(f->fault, find_seen(f, top),
		    "\"%s\" must be an absolute path, because the folder that "
		    "it would start from cannot be found",
		    s->member->name);
		return;
	}
	if (**path != '/') {
		given = *path;
		*path = xasprintf("%s/%s",
		    strcmp(f->folder, "/") == 0 ? "" : f->folder, given);
		free(given);
	}
	assert(f->conf.data[0] == '/');
	if (s->member->is_outside_data && is_within(*path, f->conf.data))
		f->placed = conf_refuse(f->fault, find_seen(f, top),
		    "\"%s\" must not be inside the \"data\" folder",
		    s->member->name);
}

/* A node of a cluster has the address that the others know it by. */
static void
set_url(struct conf *c)
{
	if (c->url == NULL && c->cluster != NULL)
		c->url = xstrdup(c->cluster->nodes[c->cluster->self].url);
	if (c->url == NULL)
		c->url = xasprintf(
		    "%s://127.0.0.1:2113", c->tls != NULL ? "https" : "http");
	if (c->cluster != NULL && c->cluster->nseeds > 0)
		c->cluster->nodes[0].url = xstrdup(c->url);
}

void
conf_restrict_copy(struct conf *c)
{
	const struct json_value object = {
	    JSON_KIND_OBJECT, slice_str(c->text != NULL ? c->text : "{}")};

	if (!(c->copy = c->copy || files_have(c->data, DATA_IS_COPY)))
		return;
	conf_type_cluster.fini(&c->cluster);
	c->cluster = NULL;
	/* The cluster's list has given it the original's address. */
	if (json_member(object, "url").kind == JSON_KIND_NULL) {
		free(c->url);
		c->url = NULL;
		set_url(c);
	}
	free(c->otlp_endpoint);
	c->otlp_endpoint = NULL;
	conf_fini_names(&c->connector_hosts);
	c->connector_hosts.items = xcalloc(1, sizeof(char *));
}

enum err
conf_parse(struct conf **conf, struct slice text, const char *folder,
    struct conf_fault *fault)
{
	struct file f = {
	    .object = {.members = conf_settings, .out = &f.conf, .file = text},
	    .folder = folder,
	    .fault = fault};
	struct conf *c = xmalloc(sizeof(*c));
	enum err e = read_document(&f);

	if (e == ERR_OK) {
		conf_settings_each(&f.conf, place_path, &f);
		e = f.placed;
	}
	*c = f.conf;
	if (e != ERR_OK) {
		conf_free(&c);
		return e;
	}
	set_url(c);
	*conf = c;
	return ERR_OK;
}

/* bytes has room for one byte more than a file may have. */
static enum err
read_file(const char *path, char *bytes, size_t *n, char why[CONF_WHY_SIZE])
{
	FILE *stream = fopen(path, "re");
	enum err e = ERR_OK;

	if (stream == NULL) {
		snprintf(why, CONF_WHY_SIZE, "opening %s: %m", path);
		return ERR_IO;
	}
	*n = fread(bytes, 1, CONF_FILE_MAX + 1, stream);
	if (ferror(stream)) {
		snprintf(why, CONF_WHY_SIZE, "reading %s: %m", path);
		e = ERR_IO;
	} else if (*n > CONF_FILE_MAX) {
		snprintf(why, CONF_WHY_SIZE,
		    "%s: the file must not be larger than %d bytes", path,
		    CONF_FILE_MAX);
		e = ERR_TOO_LARGE;
	}
	fclose(stream);
	return e;
}

/* The caller frees it.  NULL: it cannot be resolved. */
static char *
find_folder(const char *path)
{
	const char *slash = strrchr(path, '/');
	char *folder = slash == NULL
			   ? xstrdup(".")
			   : xstrndup(path, (size_t)(slash - path) + 1);
	char *full = realpath(folder, NULL);

	free(folder);
	return full;
}

enum err
conf_read(struct conf **conf, const char *path, char why[CONF_WHY_SIZE])
{
	char *bytes = xmalloc(CONF_FILE_MAX + 1), *folder = find_folder(path);
	struct slice text = {.p = bytes};
	struct conf_fault fault;
	enum err e = read_file(path, bytes, &text.n, why);

	text = encoding_skip_bom(text);
	if (e == ERR_OK &&
	    (e = conf_parse(conf, text, folder, &fault)) != ERR_OK)
		snprintf(why, CONF_WHY_SIZE, "%s:%zu: %s", path,
		    line_column_of(text, (size_t)(fault.at - text.p)).line,
		    fault.why);
	if (e == ERR_OK) {
		conf_relocate_generated(*conf, path);
		conf_restrict_copy(*conf);
		(*conf)->path = xstrdup(path);
	}
	free(folder);
	free(bytes);
	return e;
}

struct conf *
conf_default(const char *data)
{
	struct conf *c = xcalloc(1, sizeof(*c));
	const struct conf_member *m;

	for (m = conf_settings; m->name != NULL; m++)
		if (m->initial != NULL)
			conf_member_set(m, c, m->initial);
	c->data = xstrdup(data);
	complete_sizes(c);
	set_url(c);
	conf_restrict_copy(c);
	return c;
}

bool
conf_is_given(const struct conf *c, const struct conf_setting *s)
{
	struct json_value object = {
	    JSON_KIND_OBJECT, slice_str(c->text != NULL ? c->text : "{}")};
	struct json_iter it;
	size_t i;

	if (s->section != NULL)
		object = json_member(object, s->section->name);
	if (object.kind == JSON_KIND_ARRAY)
		for (json_iter_init(&it, object), i = 0; i <= s->index; i++)
			json_iter_next(&it, &object);
	return json_member(object, s->member->name).kind != JSON_KIND_NULL;
}

void
conf_free(struct conf **conf)
{
	if (*conf == NULL)
		return;
	conf_members_fini(conf_settings, *conf);
	free((*conf)->path);
	free((*conf)->text);
	free(*conf);
	*conf = NULL;
}

const char *
conf_path(const char *option)
{
	const char *named = getenv("RILL_CONFIG");

	if (option != NULL)
		return option;
	return named != NULL && *named != '\0' ? named : program_path_config();
}

bool
conf_disables_route(const struct conf *c, const char *route)
{
	size_t i, n;

	for (i = 0; i < c->disabled_routes.n; i++) {
		n = strlen(c->disabled_routes.items[i]);
		if (strncmp(route, c->disabled_routes.items[i], n) == 0 &&
		    (route[n] == '\0' || route[n] == '/'))
			return true;
	}
	return false;
}
