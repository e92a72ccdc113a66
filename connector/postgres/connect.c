#include "config.h"

#include <ctype.h>
#include <netdb.h>
#include <pwd.h>
#include <stdlib.h>
#include <unistd.h>

#include "connector/postgres/connect.h"
#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/config/conf.h"
#include "lib/files/files.h"
#include "lib/json/object.h"
#include "lib/net/egress.h"
#include "lib/net/host_roots.h"
#include "lib/spelling.h"

#define MAX_OPTIONS             80 /* more than libpq has */
#define DEFAULT_HOST            "/var/run/postgresql"
#define LIBPQ_WITH_SYSTEM_ROOTS 160000

static void
set_option(json_t *options, const char *name, struct slice value)
{
	if (value.n > 0)
		json_object_set_new(
		    options, name, json_stringn_nocheck(value.p, value.n));
}

/* Npgsql's other keywords tune its own pool and buffers, and are ignored. */
static void
set_npgsql_option(json_t *options, struct slice keyword, struct slice value)
{
	static const char *const names[][2] = {{"host", "host"},
	    {"server", "host"}, {"port", "port"}, {"database", "dbname"},
	    {"db", "dbname"}, {"username", "user"}, {"userid", "user"},
	    {"uid", "user"}, {"password", "password"}, {"pwd", "password"},
	    {"psw", "password"}, {"rootcertificate", "sslrootcert"},
	    {"sslcertificate", "sslcert"}, {"sslkey", "sslkey"},
	    {"sslpassword", "sslpassword"}, {"options", "options"},
	    {"applicationname", "application_name"},
	    {"searchpath", "search_path"}};
	char name[SPELLING_SIZE], word[SPELLING_SIZE];
	size_t i;

	spelling_fold(name, keyword);
	spelling_fold(word, value);
	for (i = 0; i < ARRAY_SIZE(names); i++)
		if (strcmp(name, names[i][0]) == 0)
			set_option(options, names[i][1], value);
	if (strcmp(name, "sslmode") == 0)
		json_object_set_new(options, name,
		    strncmp(word, "verify", 6) == 0
			? json_sprintf("verify-%s", word + 6)
			: json_string(word));
	if (strcmp(name, "channelbinding") == 0)
		set_option(options, "channel_binding", slice_str(word));
}

/* A value may be in either kind of quotes, which are doubled inside it. */
static struct slice
take_npgsql_value(struct slice *rest, struct buf *value)
{
	char quote;

	*rest = slice_trim(*rest);
	if (!slice_starts(*rest, "'") && !slice_starts(*rest, "\""))
		return slice_trim(slice_take(rest, ';'));
	buf_reset(value);
	for (quote = *rest->p; rest->n > 0 && *rest->p == quote;) {
		*rest = slice_from(*rest, 1);
		buf_add_slice(value, slice_take(rest, quote));
		buf_add(value, &quote, rest->n > 0 && *rest->p == quote);
	}
	slice_take(rest, ';');
	return buf_slice(value);
}

static bool
read_npgsql(json_t *options, struct slice rest)
{
	struct buf value = {0};
	struct slice keyword;
	bool is_whole = true;

	while (rest.n > 0 && is_whole) {
		keyword = slice_take(&rest, '=');
		set_npgsql_option(
		    options, keyword, take_npgsql_value(&rest, &value));
		is_whole = !buf_failed(&value);
	}
	buf_fini(&value);
	return is_whole && json_object_get(options, "host") != NULL;
}

/* libpq would take host=a;port=1 for one long host name. */
static bool
is_npgsql(const char *text)
{
	const char *value = text + strcspn(text, "=:");

	return *value == '=' && (isupper((unsigned char)*text) ||
				    value[strcspn(value, "; '")] == ';');
}

/* libpq's own message could quote the password. */
static bool
read_options(json_t *options, struct run *r)
{
	const char *text = setting_text(r->settings, "connectionString");
	PQconninfoOption *all =
	    is_npgsql(text) ? NULL : PQconninfoParse(text, NULL);
	const PQconninfoOption *o;

	r->is_fatal = all == NULL && !(is_npgsql(text) &&
					 read_npgsql(options, slice_str(text)));
	for (o = all; o != NULL && o->keyword != NULL; o++)
		if (o->val != NULL)
			set_option(options, o->keyword, slice_str(o->val));
	PQconninfoFree(all);
	set_option(options, "user",
	    slice_str(setting_text(r->settings, "authentication:username")));
	set_option(options, "password",
	    slice_str(setting_text(r->settings, "authentication:password")));
	/* An unescaped @ or / in a password puts a part of it into these. */
	r->is_fatal |= strpbrk(object_text(options, "host"), "@= ") != NULL ||
		       strchr(object_text(options, "dbname"), '@') != NULL ||
		       json_object_get(options, "service") != NULL ||
		       json_object_get(options, "hostaddr") != NULL;
	return !r->is_fatal ||
	       connector_refuse(r->why,
		   "\"connectionString\" must look like "
		   "postgresql://USER:PASSWORD@HOST/DATABASE, with "
		   "special characters percent-encoded, or like "
		   "Host=...;Database=...;Username=...;Password=.... "
		   "It cannot have a service or a hostaddr.");
}

static const char *
option_or_variable(
    const json_t *options, const char *name, const char *variable)
{
	const char *given = object_text(options, name), *set = getenv(variable);

	return *given == '\0' && set != NULL ? set : given;
}

/* Where libpq looks by itself. */
static bool
has_roots_at_home(void)
{
	const char *home = getenv("HOME");
	const struct passwd *user;

	if ((home == NULL || *home == '\0') &&
	    (user = getpwuid(geteuid())) != NULL)
		home = user->pw_dir;
	return home != NULL && files_have(home, ".postgresql/root.crt");
}

/*
 * Only for verify-full.  With any roots, libpq verifies in the weaker modes
 * too, and verify-ca would accept whoever has a certificate from a public
 * authority.
 */
static void
default_to_host_roots(json_t *options)
{
	const char *mode = option_or_variable(options, "sslmode", "PGSSLMODE");
	const char *roots =
	    option_or_variable(options, "sslrootcert", "PGSSLROOTCERT");

	if (strcmp(mode, "verify-full") != 0 ||
	    (*roots == '\0' ? has_roots_at_home()
			    : strcmp(roots, "system") != 0))
		return;
	roots = PQlibVersion() >= LIBPQ_WITH_SYSTEM_ROOTS
		    ? "system"
		    : host_roots_find()->file;
	if (roots != NULL)
		set_option(options, "sslrootcert", slice_str(roots));
}

static bool
try_options(struct database *db, json_t *options)
{
	const char *names[MAX_OPTIONS + 1] = {NULL},
					*values[MAX_OPTIONS + 1] = {NULL},
					*name;
	json_t *value;
	size_t n = 0;

	json_object_foreach(options, name, value)
		if (n < MAX_OPTIONS && strcmp(name, "search_path") != 0) {
			names[n] = name;
			values[n++] = json_string_value(value);
		}
	PQfinish(db->connection);
	db->connection = PQconnectdbParams(names, values, 0);
	return PQstatus(db->connection) == CONNECTION_OK ||
	       database_check(db, NULL);
}

/* The address is NULL for a Unix socket. */
static bool
try_address(struct database *db, json_t *options, const struct addrinfo *a)
{
	const char *host = object_text(options, "host");
	const char *refusal =
	    egress_check(&db->run->call.node->conf->connector_hosts, host,
		a != NULL ? a->ai_addr : NULL);
	char numeric[NI_MAXHOST] = "";

	if (refusal == NULL && a != NULL &&
	    getnameinfo(a->ai_addr, a->ai_addrlen, numeric, sizeof(numeric),
		NULL, 0, NI_NUMERICHOST) != 0)
		refusal = "its address is of an unknown kind";
	if (refusal != NULL)
		return connector_refuse(
		    db->run->why, "%s may not be reached: %s.", host, refusal);
	json_object_set_new(options, "hostaddr", json_string(numeric));
	return try_options(db, options);
}

static bool
try_host(struct database *db, json_t *options)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *a;
	const char *host = object_text(options, "host");
	struct addrinfo *all;
	bool is_connected = false;
	int error;

	if (*host == '/')
		return try_address(db, options, NULL);
	if ((error = getaddrinfo(host, NULL, &hints, &all)) != 0)
		return connector_refuse(db->run->why,
		    "%s cannot be resolved: %s.", host, gai_strerror(error));
	for (a = all; a != NULL && !is_connected; a = a->ai_next)
		is_connected = try_address(db, options, a);
	freeaddrinfo(all);
	return is_connected;
}

/*
 * Hosts and ports are lists.  In Npgsql's form, a host may have its own port.
 */
static bool
try_hosts(struct database *db, json_t *given)
{
	struct slice hosts = slice_str(object_text(given, "host")),
		     ports = slice_str(object_text(given, "port")), host,
		     port = ports, own;
	bool is_connected = false;
	json_t *options;

	while (hosts.p != NULL && !is_connected) {
		host = own = slice_trim(slice_take(&hosts, ','));
		if (ports.p != NULL)
			port = slice_take(&ports, ',');
		options = json_copy(given);
		json_object_del(options, "port");
		set_option(options, "port", port);
		slice_take(&own, ':');
		if (own.n > 0 && slice_find(own, ':') == own.n) {
			set_option(options, "port", own);
			host.n -= own.n + 1;
		}
		set_option(options, "host",
		    host.n > 0 ? host : slice_str(DEFAULT_HOST));
		is_connected = try_host(db, options);
		json_decref(options);
	}
	return is_connected;
}

/* Notices can quote values, and would go to the log. */
static void
ignore_notice(void *arg, const char *message)
{
	(void)arg, (void)message;
}

/* A pooler invents the process id that it tells its clients. */
static bool
inspect_session(struct database *db, const char *search_path)
{
	json_t *rows;

	PQsetNoticeProcessor(db->connection, ignore_notice, NULL);
	if (*search_path != '\0')
		db->search_path = xstrdup(search_path);
	if ((rows = database_query(db,
		 "SELECT pg_backend_pid() AS pid, "
		 "(has_table_privilege('pg_locks', 'SELECT') AND "
		 "has_function_privilege('pg_lock_status()', 'EXECUTE'))::int "
		 "AS sees_locks",
		 NULL)) == NULL)
		return false;
	db->is_pooled = database_number(json_array_get(rows, 0), "pid") !=
			PQbackendPID(db->connection);
	db->sees_locks =
	    database_number(json_array_get(rows, 0), "sees_locks") > 0;
	json_decref(rows);
	return true;
}

bool
connect_to_database(struct database *db, struct run *r)
{
	json_t *options = json_pack("{ss ss ss ss ss ss}", "application_name",
	    "rill-connector", "target_session_attrs", "read-write",
	    "connect_timeout",
	    setting_text(r->settings, "resilience:connectionTimeout"),
	    "keepalives_idle", "15", "keepalives_interval", "5",
	    "tcp_user_timeout", "60000");
	bool is_connected;

	database_init(db, r);
	/* Either would lead past the check of addresses. */
	unsetenv("PGSERVICE");
	unsetenv("PGHOSTADDR");
	if (!read_options(options, r)) {
		json_decref(options);
		return false;
	}
	default_to_host_roots(options);
	is_connected = json_object_set_new(options, "client_encoding",
			   json_string("UTF8")) == 0 &&
		       try_hosts(db, options) &&
		       inspect_session(db, object_text(options, "search_path"));
	json_decref(options);
	return is_connected;
}
