#include "config.h"

#include <limits.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/param.h>
#include <unistd.h>

#include "launcher/arena.h"
#include "launcher/console.h"
#include "launcher/network.h"
#include "launcher/plan.h"
#include "launcher/settings/env_overrides.h"
#include "launcher/settings/json_file.h"
#include "launcher/settings/kurrentdb.h"
#include "launcher/settings/kurrentdb_auth.h"
#include "launcher/settings/kurrentdb_network.h"
#include "launcher/settings/kurrentdb_telemetry.h"
#include "launcher/settings/sources.h"
#include "launcher/settings/yaml_file.h"
#include "lib/array_size.h"
#include "lib/config/conf.h"
#include "lib/config/tls.h"
#include "store/accounts/account.h"

#define MINUTE_MS 60000

/* The absolute path that a setting names, or NULL. */
static const char *
readable_path(const struct overrides *o, const char *name)
{
	const char *path = overrides_text(o, name, NULL);

	if (path != NULL && access(path, R_OK) != 0)
		overrides_refuse(o, name, arena_printf("%m"));
	return path != NULL ? arena_absolute(path) : NULL;
}

static void
apply_certificate(struct plan *p, const struct overrides *o)
{
	const char *certificate = readable_path(o, "CertificateFile");
	const char *key = readable_path(o, "CertificatePrivateKeyFile");
	const char *roots = readable_path(o, "TrustedRootCertificatesPath");
	const char *key_password =
	    overrides_text(o, "CertificatePrivateKeyPassword", NULL);
	const char *password =
	    overrides_text(o, "CertificatePassword", key_password);
	bool has_users = overrides_bool(o, "UserCertificates:Enabled", false);

	if (roots == NULL &&
	    (has_users || overrides_number(o, "ClusterSize", 1) > 1))
		roots = "/etc/ssl/certs";
	if (password != NULL)
		setenv(CONF_TLS_PASSWORD, password, 1);
	if (key_password != NULL)
		setenv(CONF_TLS_KEY_PASSWORD, key_password, 1);
	plan_require(p, "tls",
	    json_pack("{ss ss* ss* sb}", "certificate_file", certificate,
		"key_file", key, "ca_file", roots, "client_certificates",
		has_users));
}

static void
apply_dev(struct plan *p, const struct overrides *o)
{
	const char *kept = overrides_text(o, "DevCertPath", NULL);

	if (overrides_number(o, "ClusterSize", 1) > 1)
		overrides_refuse(o, "Dev",
		    "a cluster needs certificates from one authority; set "
		    "CertificateFile");
	p->dev_certificate = kept != NULL ? arena_absolute(kept) : NULL;
	p->is_dev = !plan_has_tls(p);
}

/* Before version 20 a node needed no certificate, and had no Insecure. */
static void
apply_tls(struct plan *p, const struct overrides *o)
{
	bool may_be_old =
	    p->has_old_names && overrides_get(o, "Insecure") == NULL &&
	    overrides_get(o, "CertificatePrivateKeyFile") == NULL &&
	    overrides_get(o, "TrustedRootCertificatesPath") == NULL;

	if (overrides_get(o, "CertificateFile") != NULL)
		apply_certificate(p, o);
	else if (overrides_bool(o, "Dev", false))
		apply_dev(p, o);
	else if (plan_has_tls(p))
		return;
	else if (may_be_old || overrides_are_v5(o))
		console_warn("WARNING: without a certificate, passwords and "
			     "events travel in clear text");
	else
		console_die("a secure node needs a certificate: set "
			    "KURRENTDB_CERTIFICATE_FILE, or choose --dev, "
			    "--disable-tls or --insecure");
}

static void
pass_password(const struct overrides *o, const char *name, const char *variable)
{
	const char *password = overrides_text(o, name, "changeit");

	if (strcmp(password, "changeit") == 0)
		return;
	if (overrides_bool(o, "Insecure", false))
		overrides_refuse(o, name,
		    "an insecure node asks for no password; remove one of the "
		    "two settings");
	if (strlen(password) > ACCOUNT_MAX_PASSWORD ||
	    strpbrk(password, "\r\n") != NULL)
		overrides_refuse(o, name,
		    arena_printf("a password is one line of at most %d bytes",
			ACCOUNT_MAX_PASSWORD));
	setenv(variable, password, 1);
}

static void
apply_access(struct plan *p, const struct overrides *o)
{
	static const char *const anonymous[2][2] = {
	    {"none", "endpoints"}, {"streams", "both"}};
	bool is_insecure = overrides_bool(o, "Insecure", false);
	bool streams = overrides_bool(o, "AllowAnonymousStreamAccess", false);
	bool endpoints =
	    overrides_bool(o, "AllowAnonymousEndpointAccess", false);

	pass_password(o, "DefaultAdminPassword", CONF_ADMIN_PASSWORD);
	pass_password(o, "DefaultOpsPassword", CONF_OPS_PASSWORD);
	if (!is_insecure && !overrides_bool(o, "DisableTls", false))
		apply_tls(p, o);
	else if (overrides_get(o, "CertificateFile") != NULL)
		console_warn("WARNING: TLS is turned off, so the certificate "
			     "is not used");
	if (is_insecure)
		plan_require(p, "sign_in", json_string("off"));
	plan_apply_profile(p);
	plan_default(
	    p, "anonymous_access", json_string(anonymous[streams][endpoints]));
	if (!overrides_bool(
		o, "OverrideAnonymousEndpointAccessForGossip", true))
		plan_require(p, "anonymous_gossip", json_false());
	if (overrides_bool(o, "DisableStatsOnHttp", false) ||
	    !overrides_bool(o, "StatsOnExt", true))
		plan_require(p, "stats", json_string("ops"));
}

static void
add_routes(json_t *routes, const char *with_blanks)
{
	struct slice rest = slice_str(with_blanks), route;

	while ((route = slice_take(&rest, ' ')).n > 0)
		json_array_append_new(routes, json_stringn(route.p, route.n));
}

/* Rill's own routes under /admin stay, since rillctl erases through them. */
static void
apply_http(struct plan *p, const struct overrides *o)
{
	json_t *off = json_array();

	if (overrides_bool(o, "DisableAdminUi", false))
		add_routes(off,
		    "/web /admin/login /admin/mergeindexes /admin/node "
		    "/admin/reloadconfig /admin/scavenge /admin/shutdown");
	if (overrides_bool(o, "DisableStatsOnHttp", false))
		add_routes(off, "/stats /metrics");
	if (overrides_bool(o, "DisableGossipOnHttp", false))
		add_routes(off, "/gossip");
	if (!overrides_bool(o, "EnableAtomPubOverHttp", true) &&
	    !overrides_bool(o, "Dev", false))
		add_routes(off, "/streams /query /events");
	plan_default(p, "disabled_routes", off);
	if (overrides_bool(o, "DisableHttpCaching", false))
		plan_default(p, "http_cache_seconds", json_integer(0));
}

static void
apply_size(struct plan *p, const struct overrides *o, const char *name,
    const char *key)
{
	int bytes = overrides_number(o, name, 0);

	if (overrides_get(o, name) == NULL)
		return;
	if (bytes < 1)
		overrides_refuse(o, name, "expected a number of bytes");
	plan_require(p, key, json_integer(bytes));
}

static bool
has_store(const char *db)
{
	return access(arena_printf("%s/rill", db), F_OK) == 0;
}

static void
refuse_if_store_in(const struct overrides *o, const char *other)
{
	if (has_store(other))
		overrides_refuse(o, "Db",
		    arena_printf("there is no store here, but %s has one; move "
				 "its subfolder rill here, or create an empty "
				 "one to start a new store",
			arena_absolute(other)));
}

/*
 * Rill once took ${env:NAME} literally, ranked JSON files by name alone, and
 * missed settings behind comments.  Its store may be where that led.
 */
static void
check_former_folders(const struct overrides *o)
{
	const struct override *db = overrides_get(o, "Db"), *each;

	if (db == NULL || has_store(db->value))
		return;
	if (db->variable != NULL)
		refuse_if_store_in(o, arena_printf("${env:%s}", db->variable));
	if (db->source > FROM_JSON_FILE)
		return;
	for (each = o->items; each < o->items + o->n; each++)
		if (each->match.row == db->match.row)
			refuse_if_store_in(o, each->value);
	refuse_if_store_in(o, "/var/lib/kurrentdb");
	refuse_if_store_in(o, "/var/lib/eventstore");
}

static void
apply_storage(struct plan *p, const struct overrides *o)
{
	int days = overrides_number(o, "ScavengeHistoryMaxAge", 0);

	p->db = overrides_text(o, "Db", NULL);
	if (p->db != NULL && *p->db == '~')
		overrides_refuse(
		    o, "Db", "~ is not expanded; give the full path");
	p->is_temporary =
	    p->wants_temporary || overrides_bool(o, "MemDb", false);
	if (!p->is_temporary)
		check_former_folders(o);
	if (p->is_temporary ||
	    overrides_bool(o, "UnsafeDisableFlushToDisk", false))
		plan_default(p, "durability", json_string("os"));
	/* KurrentDB keeps deleted events until somebody asks for a scavenge. */
	if (!overrides_bool(o, "AutoScavenge:Enabled", false))
		plan_default(p, "scavenge_hours", json_integer(0));
	if (!overrides_bool(o, "AutoScavenge:Enabled", true))
		plan_default(p, "auto_scavenge", json_false());
	if (days > 0)
		plan_default(p, "scavenge_history_days",
		    json_integer(MIN(days, CONF_MAX_HISTORY_DAYS)));
	if (overrides_get(o, "MaxAppendSize") != NULL ||
	    overrides_get(o, "MaxAppendEventSize") != NULL)
		plan_default(p, "kurrentdb_limits", json_true());
	apply_size(p, o, "MaxAppendSize", "max_append_bytes");
	apply_size(p, o, "MaxAppendEventSize", "max_event_bytes");
}

/* .NET takes an enum's number for its name.  -1: it is none of them. */
static int
find_enum(const char *value, const char *const *names)
{
	int i;

	for (i = 0; names[i] != NULL; i++)
		if (strcasecmp(value, names[i]) == 0 ||
		    strcmp(value, arena_printf("%d", i)) == 0)
			return i;
	return -1;
}

static void
apply_compression(struct plan *p, const struct overrides *o)
{
	static const char *const names[] = {
	    "Optimal", "Fastest", "NoCompression", "SmallestSize", NULL};
	static const char *const ours[] = {
	    "optimal", "fastest", "off", "smallest"};
	const char *value = overrides_text(o, "CompressionLevel", NULL);
	int level;

	if (value == NULL)
		return;
	if ((level = find_enum(value, names)) < 0)
		overrides_refuse(o, "CompressionLevel",
		    "expected NoCompression, Fastest, Optimal or SmallestSize");
	plan_require(p, "grpc_compression", json_string(ours[level]));
}

static void
apply_statistics(struct plan *p, const struct overrides *o)
{
	static const char *const names[] = {
	    "None", "Stream", "File", "StreamAndFile", NULL};
	int storage =
	    find_enum(overrides_text(o, "StatsStorage", "File"), names);
	int seconds = overrides_number(o, "StatsPeriodSec", 30);
	bool has_stream =
	    storage >= 0 && strstr(names[storage], "Stream") != NULL;

	if (overrides_bool(o, "WriteStatsToDb", has_stream) && seconds > 0)
		plan_default(p, "stats_stream_seconds", json_integer(seconds));
}

static void
apply_query_expiry(struct plan *p, const struct overrides *o)
{
	int minutes = overrides_number(o, "ProjectionsQueryExpiry", 0);

	if (overrides_get(o, "ProjectionsQueryExpiry") != NULL &&
	    minutes <= INT_MAX / MINUTE_MS)
		json_object_set_new(p->projector_options, "--query-expiry",
		    json_sprintf("%d", MAX(minutes, 1) * MINUTE_MS));
}

/* Event Store 5 had none of these, so it gets the projector's defaults. */
static void
apply_projection_limits(struct plan *p, const struct overrides *o)
{
	static const struct {
		const char *name, *option;
		int by_default;
	} limits[] = {
	    {"ProjectionCompilationTimeout", "--compilation-timeout", 500},
	    {"ProjectionExecutionTimeout", "--execution-timeout", 250},
	    {"MaxProjectionStateSize", "--max-state-size", 16 << 20},
	};
	size_t i;
	int n;

	p->projector_options = json_object();
	for (i = 0; i < ARRAY_SIZE(limits); i++) {
		n = overrides_number(o, limits[i].name,
		    overrides_are_v5(o) ? 0 : limits[i].by_default);
		if (n > 0) {
			json_object_set_new(p->projector_options,
			    limits[i].option, json_sprintf("%d", n));
			sources_note_default(p, limits[i].name, n);
		} else if (overrides_get(o, limits[i].name) != NULL) {
			overrides_refuse(
			    o, limits[i].name, "expected a number above 0");
		}
	}
}

/* Version 5's image said All. */
static void
apply_projections(struct plan *p, const struct overrides *o)
{
	static const char *const names[] = {"None", "System", "All", NULL};
	bool runs_all = p->named_data != NULL || p->given_config != NULL ||
			overrides_are_v5(o);
	int which = find_enum(
	    overrides_text(o, "RunProjections", runs_all ? "All" : "None"),
	    names);

	if (which < 0)
		overrides_refuse(
		    o, "RunProjections", "expected None, System or All");
	if (strcmp(names[which], "All") == 0) {
		apply_projection_limits(p, o);
		apply_query_expiry(p, o);
		return;
	}
	p->wants_projector = false;
	console_print(
	    "JavaScript projections are off; --run-projections=All runs them");
}

static void
apply_connectors(struct plan *p, const struct overrides *o)
{
	const char *token =
	    overrides_text(o, "Connectors:DataProtection:Token", NULL);
	const char *file =
	    overrides_text(o, "Connectors:DataProtection:TokenFile", NULL);

	if (!overrides_bool(o, "Connectors:Enabled", true))
		p->wants_connector = false;
	if (token != NULL)
		setenv(CONF_CONNECTOR_KEY, token, 1);
	if (file != NULL)
		plan_default(p, "connector_key_file", json_string(file));
}

static void
apply_version(struct plan *p, const struct overrides *o)
{
	if (overrides_are_v5(o)) {
		console_warn("WARNING: these are settings of Event Store 5; as "
			     "there, anonymous callers may use every stream "
			     "that no ACL closes");
		plan_default(p, "sign_in", json_string("optional"));
		plan_default(p, "permissions", json_string("rill"));
		plan_default(p, "state_names", json_string("master"));
	}
	if (!overrides_have_source(o, FROM_KURRENTDB))
		plan_default(p, "dashboard_metrics", json_string("both"));
}

/* By itself on loopback, --insecure is Rill's option and leaves HTTP alone. */
static bool
is_only_rills_insecure(const struct plan *p, const struct overrides *o)
{
	const struct override *each;

	for (each = o->items; each < o->items + o->n; each++)
		if (override_is_kurrentdbs(each) &&
		    (strcmp(each->label, "--insecure") != 0 ||
			strcmp(each->value, "true") != 0))
			return false;
	return overrides_count_known(o) > 0 && network_is_loopback(p->listen);
}

void
kurrentdb_apply(struct plan *p, struct overrides *o)
{
	overrides_add_environment(o);
	/* "rill DATA" may run beside a KurrentDB, whose files those are. */
	if ((p->named_data == NULL && p->given_config == NULL &&
		!p->wants_temporary) ||
	    p->default_data != NULL || overrides_get(o, "Config") != NULL) {
		yaml_file_read(o);
		json_file_read_all(o);
	}
	kurrentdb_auth_read_file(o);
	overrides_finish(o);
	kurrentdb_telemetry_apply_console(p, o);
	p->is_insecure = is_only_rills_insecure(p, o);
	if (p->is_insecure || overrides_count_known(o) == 0) {
		overrides_check_strays(o);
		return;
	}
	overrides_add_kestrel_variables(o);
	overrides_check(o);
	p->as_kurrentdb = true;
	p->has_old_names = overrides_have_source(o, FROM_EVENTSTORE) &&
			   !overrides_have_source(o, FROM_KURRENTDB);
	apply_version(p, o);
	apply_access(p, o);
	kurrentdb_auth_apply(p, o);
	apply_http(p, o);
	apply_compression(p, o);
	apply_storage(p, o);
	apply_statistics(p, o);
	apply_projections(p, o);
	apply_connectors(p, o);
	kurrentdb_network_apply(p, o);
	kurrentdb_telemetry_apply_files(p, o);
	sources_note_overrides(p, o);
}
