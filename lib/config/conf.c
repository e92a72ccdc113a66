#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "lib/config/relocate.h"
#include "lib/config/text.h"
#include "lib/config/tls.h"
#include "lib/encoding.h"
#include "lib/json/line_column.h"
#include "lib/json/string.h"
#include "lib/json/syntax_error.h"
#include "lib/memory_limit.h"
#include "lib/net/egress.h"

#define MIB 1048576

/* A worker's budget, in largest appends: one is held twice while it arrives. */
#define INPUT_TIMES 3
#define UNSENT_MIB  256

/* For memory_limit_budget(). */
#define INPUT_PARTS  4
#define UNSENT_PARTS 8

#define FOLDER \
	"the path of a folder, of 1 to 1023 bytes without control characters"
#define ADDRESSES "an array of at most 100 IP addresses, as in [\"127.0.0.1\"]"
#define PEERS \
	"an array of at most 100 users or IP addresses, as in [\"www-data\"]"
#define A_YEAR 31536000 /* seconds */

/* A file while it is read. */
struct file {
	struct conf conf; /* first: members are read into it */
	const char *path;
	struct slice text;
	char *why;
	struct conf_fault fault;
	const char *seen[CONF_MEMBERS];
};

static bool
is_short_array(const struct conf_member *m, struct json_value v)
{
	struct json_iter it;
	struct json_value item;
	int64_t n = 0;

	for (json_iter_init(&it, v); json_iter_next(&it, &item);)
		n++;
	return v.kind == JSON_KIND_ARRAY && n <= m->max;
}

static bool
read_texts(
    char ***texts, size_t *n, const struct conf_member *m, struct json_value v)
{
	struct conf_names names = {NULL, 0};
	const bool fits = conf_read_names(&names, m, v);

	*texts = names.items;
	*n = names.n;
	return fits;
}

/* This and the next set two fields, so they get the whole struct. */
static bool
read_hosts(void *field, const struct conf_member *m, struct json_value v)
{
	struct conf *c = field;

	return read_texts(&c->hosts, &c->nhosts, m, v);
}

static bool
read_routes(void *field, const struct conf_member *m, struct json_value v)
{
	struct conf *c = field;

	return read_texts(&c->disabled_routes, &c->ndisabled_routes, m, v);
}

static bool
is_route_prefix(const char *text)
{
	return text[0] == '/' && text[strlen(text) - 1] != '/';
}

static bool
is_backup_url(const char *text)
{
	if (slice_starts(slice_str(text), "s3://"))
		return strchr(text, '@') == NULL;
	return slice_starts(slice_str(text), "file:///") ||
	       strstr(text, ":/") == NULL;
}

static bool
read_addresses(void *field, const struct conf_member *m, struct json_value v)
{
	struct address_list *list = field;
	struct json_value item;
	struct json_iter it;
	char *text;
	bool fits = is_short_array(m, v);

	if (fits)
		list->items = xcalloc((size_t)m->max, sizeof(*list->items));
	json_iter_init(&it, v);
	while (fits && json_iter_next(&it, &item)) {
		text = NULL;
		fits = conf_read_text(&text, m, item) &&
		       address_parse(&list->items[list->n++], slice_str(text));
		free(text);
	}
	return fits;
}

static bool
read_stats(void *field, const struct conf_member *m, struct json_value v)
{
	unsigned int i;

	if (!conf_read_word(&i, m, v))
		return false;
	*(bool *)field = i == 0;
	return true;
}

/* It says by itself what is wrong, so it gets the whole struct. */
static bool
read_cluster(void *file, const struct conf_member *m, struct json_value v)
{
	struct file *f = file;

	(void)m;
	return conf_cluster_read(&f->conf.cluster, v, &f->fault) == ERR_OK;
}

static bool
read_tls(void *file, const struct conf_member *m, struct json_value v)
{
	struct file *f = file;

	(void)m;
	return conf_tls_read(&f->conf.tls, v, &f->fault) == ERR_OK;
}

static bool
read_issuers(void *file, const struct conf_member *m, struct json_value v)
{
	struct file *f = file;

	(void)m;
	return conf_issuers_read(&f->conf.issuers, v, &f->fault) == ERR_OK;
}

#define FIELD(key) .name = #key, .field = offsetof(struct conf, key)
#define NUMBER(n, least, most)                                      \
	{                                                           \
		FIELD(n), .read = conf_read_unsigned, .min = least, \
			  .max = most                               \
	}

static const struct conf_member members[CONF_MEMBERS] = {
    {FIELD(data), .read = conf_read_text, .must = FOLDER},
    {FIELD(url), .read = conf_read_text, .fits = conf_is_url,
	.must = CONF_MUST_URL "\"http://127.0.0.1:2113\""},
    {.name = "hosts",
	.read = read_hosts,
	.fits = conf_is_host,
	.must = "an array of at most 100 host names without ports, or [\"*\"]",
	.max = 100},
    NUMBER(threads, 1, 1024),
    NUMBER(max_waiting, 0, 65536),
    NUMBER(max_feeds, 0, 65536),
    NUMBER(max_queued, 0, 65536),
    NUMBER(max_unsent_mb, 1, 65536),
    NUMBER(stall_seconds, 1, 86400),
    NUMBER(cache_mb, 4, 65536),
    {FIELD(max_event_bytes), .read = conf_read_size, .min = 1, .max = 64 * MIB},
    {FIELD(max_body_bytes), .read = conf_read_size, .min = 1,
	.max = 1024 * MIB},
    {FIELD(max_append_bytes), .read = conf_read_size, .min = 1,
	.max = 1024 * MIB},
    NUMBER(max_input_mb, 1, 65536),
    {FIELD(durability), .read = conf_read_word, .must = "\"disk\" or \"os\"",
	.words = {"disk", "os"}},
    NUMBER(scavenge_hours, 0, 8760),
    NUMBER(purge_hours, 0, 8760),
    {FIELD(auto_scavenge), .read = conf_read_bool, .must = "true or false"},
    {FIELD(log_event_data), .read = conf_read_bool, .must = "true or false"},
    NUMBER(backup_log_mb, 0, 1048576),
    {FIELD(backup_folder), .read = conf_read_text, .must = FOLDER},
    {FIELD(backup_url), .read = conf_read_text, .fits = is_backup_url,
	.must =
	    "the path of a folder, or s3://BUCKET/PREFIX without credentials"},
    {FIELD(backup_key_file), .read = conf_read_text,
	.must = "the path of a file"},
    NUMBER(backup_days, 1, 3650),
    NUMBER(backup_journal_mb, 1, 1048576),
    {FIELD(backup_restore), .read = conf_read_bool, .must = "true or false"},
    NUMBER(local_segments_mb, 0, INT32_MAX),
    NUMBER(password_cost, 1, 11),
    {FIELD(trusted_auth), .read = read_addresses, .must = ADDRESSES,
	.max = 100},
    {FIELD(trusted_proxies), .read = read_addresses, .must = ADDRESSES,
	.max = 100},
    {FIELD(trusted_web_servers), .read = conf_read_names, .must = PEERS,
	.max = 100},
    {FIELD(trusted_gateways), .read = conf_read_names, .must = PEERS,
	.max = 100},
    {FIELD(profile), .read = conf_read_word,
	.must = "\"rill\" or \"kurrentdb\"", .words = {"rill", "kurrentdb"}},
    {FIELD(sign_in), .read = conf_read_word,
	.must = "\"optional\", \"required\" or \"off\"",
	.words = {"optional", "required", "off"}},
    {FIELD(anonymous_access), .read = conf_read_word,
	.must = "\"none\", \"streams\", \"endpoints\" or \"both\"",
	.words = {"none", "streams", "endpoints", "both"}},
    {FIELD(permissions), .read = conf_read_word,
	.must = "\"rill\" or \"kurrentdb\"", .words = {"rill", "kurrentdb"}},
    {.name = "issuers", .read = read_issuers},
    {FIELD(passwords), .read = conf_read_bool, .must = "true or false"},
    {FIELD(audit), .read = conf_read_bool, .must = "true or false"},
    {FIELD(default_policy_type), .read = conf_read_word,
	.must = "\"auto\", \"acl\" or \"streampolicy\"",
	.words = {"auto", "acl", "streampolicy"}},
    {.name = "stats",
	.field = offsetof(struct conf, stats_public),
	.read = read_stats,
	.must = "\"all\" or \"ops\"",
	.words = {"all", "ops"}},
    {FIELD(strict_leader), .read = conf_read_bool, .must = "true or false"},
    {FIELD(strict_schemas), .read = conf_read_bool, .must = "true or false"},
    {FIELD(kurrentdb_accounts), .read = conf_read_bool,
	.must = "true or false"},
    {FIELD(strict_url), .read = conf_read_bool, .must = "true or false"},
    {FIELD(state_names), .read = conf_read_word,
	.must = "\"master\" or \"leader\"", .words = {"master", "leader"}},
    NUMBER(http_cache_seconds, 0, A_YEAR),
    {FIELD(dashboard_metrics), .read = conf_read_word,
	.must = "\"kurrentdb\", \"eventstore\", \"both\" or \"off\"",
	.words = {"kurrentdb", "eventstore", "both", "off"}},
    {.name = "disabled_routes",
	.read = read_routes,
	.fits = is_route_prefix,
	.must = "an array of at most 100 paths without a final slash, as in "
		"[\"/stats\"]",
	.max = 100},
    {FIELD(anonymous_gossip), .read = conf_read_bool, .must = "true or false"},
    {FIELD(kurrentdb_limits), .read = conf_read_bool, .must = "true or false"},
    NUMBER(stats_stream_seconds, 0, INT32_MAX),
    NUMBER(scavenge_history_days, 1, CONF_MAX_HISTORY_DAYS),
    {FIELD(grpc_compression), .read = conf_read_word,
	.must = "\"auto\", \"off\", \"fastest\", \"optimal\" or \"smallest\"",
	.words = {"auto", "off", "fastest", "optimal", "smallest"}},
    {FIELD(connector_hosts), .read = conf_read_names, .fits = egress_is_entry,
	.must = "an array of at most 100 hosts or networks without ports, as "
		"in [\"*.example.com\", \"10.0.0.0/8\"]",
	.max = 100},
    {FIELD(connector_key_file), .read = conf_read_text,
	.must = "the path of a file"},
    {FIELD(log_level), .read = conf_read_word,
	.must = "\"debug\", \"info\", \"warn\" or \"error\"",
	.words = {"debug", "info", "warn", "error"}},
    {FIELD(log_format), .read = conf_read_word, .must = "\"text\" or \"json\"",
	.words = {"text", "json"}},
    {FIELD(log_requests), .read = conf_read_bool, .must = "true or false"},
    {FIELD(log_folder), .read = conf_read_text, .must = FOLDER},
    {FIELD(log_file_interval), .read = conf_read_word,
	.must =
	    "\"never\", \"year\", \"month\", \"day\", \"hour\" or \"minute\"",
	.words = {"never", "year", "month", "day", "hour", "minute"}},
    {FIELD(log_file_bytes), .read = conf_read_size, .min = 1, .max = INT32_MAX},
    NUMBER(log_file_count, 1, INT32_MAX),
    {FIELD(otlp_endpoint), .read = conf_read_text, .fits = conf_is_url,
	.must = CONF_MUST_URL "\"http://127.0.0.1:4318\""},
    {FIELD(otlp_protocol), .read = conf_read_word,
	.must = "\"http/protobuf\" or \"grpc\"",
	.words = {"http/protobuf", "grpc"}},
    NUMBER(otlp_seconds, 0, 86400),
    {FIELD(otlp_traces), .read = conf_read_bool, .must = "true or false"},
    NUMBER(tcp_port, 0, 65535),
    NUMBER(secure_tcp_port, 0, 65535),
    {.name = "tls", .read = read_tls},
    {.name = "cluster", .read = read_cluster},
};

static const struct conf defaults = {.tcp_port = 1113,
    .threads = CONF_THREADS,
    .max_waiting = 1000,
    .max_feeds = 1000,
    .max_queued = 1000,
    .stall_seconds = 20,
    .durability = CONF_DISK,
    .auto_scavenge = true,
    .scavenge_hours = 24,
    .http_cache_seconds = A_YEAR,
    .scavenge_history_days = 30,
    .anonymous_gossip = true,
    .backup_days = 7,
    .backup_journal_mb = 1024,
    .backup_restore = true,
    .password_cost = 5,
    .passwords = true,
    .log_level = LOG_LEVEL_INFO,
    .log_file_interval = ROLLING_DAY,
    .log_file_bytes = 1024 * MIB,
    .log_file_count = 31,
    .otlp_seconds = 15,
    .otlp_traces = true,
    .stats_public = true};

static size_t
member_index(const char *name)
{
	size_t i = 0;

	while (strcmp(members[i].name, name) != 0)
		i++;
	return i;
}

/* Where a member stands; NULL: it does not. */
static const char *
find_seen(const struct file *f, const char *name)
{
	return f->seen[member_index(name)];
}

bool
conf_is_given(const struct conf *c, const char *key)
{
	return c->is_given[member_index(key)];
}

/* What the file says itself wins, before or after "profile". */
static void
apply_profile(struct file *f)
{
	const struct json_value profile = {
	    JSON_KIND_OBJECT, slice_str(CONF_KURRENTDB_DEFAULTS)};
	struct json_value v;
	size_t i;

	for (i = 0; i < CONF_MEMBERS; i++) {
		v = json_member(profile, members[i].name);
		if (f->seen[i] == NULL && v.kind != JSON_KIND_NULL)
			members[i].read((char *)&f->conf + members[i].field,
			    &members[i], v);
	}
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
	return conf_refuse(&f->fault,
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
	size_t i;

	for (i = 0; i < CONF_MEMBERS; i++)
		f->conf.is_given[i] = f->seen[i] != NULL;
	if (c->data == NULL)
		return conf_refuse(
		    &f->fault, end, "\"data\" is missing; it must be " FOLDER);
	if (c->cluster != NULL && c->cluster->nseeds > 0 && c->url == NULL)
		return conf_refuse(&f->fault, find_seen(f, "cluster"),
		    "with \"seeds\", the file needs a \"url\", at which "
		    "clients "
		    "reach this node");
	if (c->cluster != NULL && c->cluster->use_tls &&
	    (c->tls == NULL || c->tls->ca_file == NULL))
		return conf_refuse(&f->fault, find_seen(f, "cluster"),
		    "\"use_tls\" needs a \"tls\" section with a \"ca_file\"");
	if (c->local_segments_mb > 0 && c->backup_url == NULL)
		return conf_refuse(&f->fault, find_seen(f, "local_segments_mb"),
		    "\"local_segments_mb\" needs a \"backup_url\", which keeps "
		    "the other segments");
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
	struct json_value document;
	struct json_fault fault;
	enum err e;

	f->text = encoding_skip_bom(f->text);
	if (!json_parse(&document, f->text, &fault))
		return conf_refuse(&f->fault, f->text.p + fault.at,
		    "column %zu: %s", line_column_of(f->text, fault.at).column,
		    json_syntax_error(f->text, &fault));
	if (document.kind != JSON_KIND_OBJECT)
		return conf_refuse(&f->fault, document.text.p,
		    "the file must contain one JSON object");
	e = conf_read_members(&(struct conf_object){.members = members,
				  .n = CONF_MEMBERS,
				  .out = f,
				  .seen = f->seen,
				  .file = f->text},
	    document, &f->fault);
	return e == ERR_OK
		   ? check_whole(f, document.text.p + document.text.n - 1)
		   : e;
}

/* Make a relative path one below the folder of the file. */
static enum err
place_folder(struct file *f, char **path)
{
	const char *slash = strrchr(f->path, '/');
	char *folder, *full, *given = *path;

	if (given == NULL || *given == '/')
		return ERR_OK;
	folder = slash == NULL
		     ? xstrdup(".")
		     : xstrndup(f->path, (size_t)(slash - f->path) + 1);
	full = realpath(folder, NULL);
	free(folder);
	if (full == NULL) {
		snprintf(f->why, CONF_WHY_SIZE,
		    "resolving the folder of %s: %m", f->path);
		return ERR_IO;
	}
	*path = xasprintf("%s/%s", strcmp(full, "/") == 0 ? "" : full, given);
	free(given);
	free(full);
	return ERR_OK;
}

static enum err
place_certificates(struct file *f, struct conf_tls *t)
{
	enum err e;

	if ((e = place_folder(f, &t->certificate_file)) != ERR_OK ||
	    (e = place_folder(f, &t->key_file)) != ERR_OK ||
	    (e = place_folder(f, &t->password_file)) != ERR_OK)
		return e;
	return place_folder(f, &t->ca_file);
}

static enum err
place_issuer_files(struct file *f)
{
	struct conf_issuers *all = &f->conf.issuers;
	enum err e = ERR_OK;
	size_t i, j;

	for (i = 0; i < all->n; i++)
		for (j = 0; j < CONF_ISSUER_PATHS && e == ERR_OK; j++)
			e = place_folder(
			    f, conf_issuer_path(&all->items[i], j));
	return e;
}

/* A backup in the data folder would be lost with it. */
static enum err
place_backup(struct file *f, const char *name, char **path)
{
	const size_t n = strlen(f->conf.data);
	const enum err e = place_folder(f, path);

	if (e != ERR_OK || *path == NULL ||
	    strncmp(*path, f->conf.data, n) != 0 ||
	    ((*path)[n] != '/' && (*path)[n] != '\0'))
		return e;
	return conf_refuse(&f->fault, find_seen(f, name),
	    "\"%s\" must not be inside the \"data\" folder", name);
}

static enum err
place_folders(struct file *f)
{
	const size_t scheme = strlen("file://");
	struct conf *c = &f->conf;
	char *url = c->backup_url;
	enum err e;

	if ((e = place_folder(f, &c->data)) != ERR_OK ||
	    (e = place_folder(f, &c->connector_key_file)) != ERR_OK ||
	    (e = place_folder(f, &c->log_folder)) != ERR_OK ||
	    (e = place_issuer_files(f)) != ERR_OK ||
	    (e = place_backup(f, "backup_folder", &c->backup_folder)) !=
		ERR_OK ||
	    (e = place_backup(f, "backup_key_file", &c->backup_key_file)) !=
		ERR_OK ||
	    url == NULL || slice_starts(slice_str(url), "s3://"))
		return e;
	if (slice_starts(slice_str(url), "file://"))
		memmove(url, url + scheme, strlen(url + scheme) + 1);
	return place_backup(f, "backup_url", &c->backup_url);
}

/* bytes has room for one byte more than a file may have. */
static enum err
read_file(struct file *f, char *bytes)
{
	FILE *stream = fopen(f->path, "re");
	enum err e = ERR_OK;

	if (stream == NULL) {
		snprintf(f->why, CONF_WHY_SIZE, "opening %s: %m", f->path);
		return ERR_IO;
	}
	f->text = slice(bytes, fread(bytes, 1, CONF_FILE_MAX + 1, stream));
	if (ferror(stream)) {
		snprintf(f->why, CONF_WHY_SIZE, "reading %s: %m", f->path);
		e = ERR_IO;
	} else if (f->text.n > CONF_FILE_MAX) {
		snprintf(f->why, CONF_WHY_SIZE,
		    "%s: the file must not be larger than %d bytes", f->path,
		    CONF_FILE_MAX);
		e = ERR_TOO_LARGE;
	}
	fclose(stream);
	return e;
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

static void
free_members(struct conf *c)
{
	free(c->data);
	free(c->url);
	free(c->path);
	free(c->log_folder);
	free(c->otlp_endpoint);
	free(c->backup_folder);
	free(c->backup_url);
	free(c->backup_key_file);
	free(c->connector_key_file);
	conf_names_free(c->connector_hosts);
	conf_names_free(
	    (struct conf_names){c->disabled_routes, c->ndisabled_routes});
	conf_names_free((struct conf_names){c->hosts, c->nhosts});
	conf_names_free(c->trusted_web_servers);
	conf_names_free(c->trusted_gateways);
	free(c->trusted_auth.items);
	free(c->trusted_proxies.items);
	conf_issuers_fini(&c->issuers);
	conf_tls_free(&c->tls);
	conf_cluster_free(&c->cluster);
}

enum err
conf_read(struct conf **conf, const char *path, char why[CONF_WHY_SIZE])
{
	struct file f = {.path = path, .why = why, .conf = defaults};
	char *bytes = xmalloc(CONF_FILE_MAX + 1);
	enum err e = read_file(&f, bytes);

	if (e == ERR_OK && (e = read_document(&f)) == ERR_OK)
		e = place_folders(&f);
	if (e == ERR_OK && f.conf.tls != NULL)
		e = place_certificates(&f, f.conf.tls);
	if (e == ERR_OK) {
		conf_relocate_generated(&f.conf, path);
		set_url(&f.conf);
		f.conf.path = xstrdup(path);
		*conf = xmalloc(sizeof(**conf));
		**conf = f.conf;
	} else {
		free_members(&f.conf);
	}
	if (e == ERR_INVALID)
		snprintf(why, CONF_WHY_SIZE, "%s:%zu: %s", path,
		    line_column_of(f.text, (size_t)(f.fault.at - f.text.p))
			.line,
		    f.fault.why);
	free(bytes);
	return e;
}

struct conf *
conf_default(const char *data)
{
	struct conf *c = xmalloc(sizeof(*c));

	*c = defaults;
	c->data = xstrdup(data);
	complete_sizes(c);
	set_url(c);
	return c;
}

void
conf_free(struct conf **conf)
{
	if (*conf == NULL)
		return;
	free_members(*conf);
	free(*conf);
	*conf = NULL;
}

const char *
conf_path(const char *option)
{
	const char *named = getenv("RILL_CONFIG");

	if (option != NULL)
		return option;
	return named != NULL && *named != '\0' ? named : CONF_DEFAULT_PATH;
}

bool
conf_disables_route(const struct conf *c, const char *route)
{
	size_t i, n;

	for (i = 0; i < c->ndisabled_routes; i++) {
		n = strlen(c->disabled_routes[i]);
		if (strncmp(route, c->disabled_routes[i], n) == 0 &&
		    (route[n] == '\0' || route[n] == '/'))
			return true;
	}
	return false;
}
