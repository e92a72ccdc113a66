#include "config.h"

#include "launcher/arena.h"
#include "launcher/plan.h"
#include "launcher/settings/env_overrides.h"
#include "launcher/settings/sources.h"
#include "lib/array_size.h"

/* Of the names that lead to a key, the first that was given counts. */
static const struct {
	const char *key, *names;
} origins[] = {
    {"anonymous_access",
	"AllowAnonymousStreamAccess AllowAnonymousEndpointAccess"},
    {"anonymous_gossip", "OverrideAnonymousEndpointAccessForGossip"},
    {"auto_scavenge", "AutoScavenge:Enabled"},
    {"cluster", "ClusterSize"},
    {"connector_key_file", "Connectors:DataProtection:TokenFile"},
    {"data", "Db MemDb"},
    {"default_policy_type", "Authorization:DefaultPolicyType"},
    {"disabled_routes", "DisableAdminUi DisableStatsOnHttp DisableGossipOnHttp "
			"EnableAtomPubOverHttp"},
    {"durability", "UnsafeDisableFlushToDisk MemDb"},
    {"grpc_compression", "CompressionLevel"},
    {"http_cache_seconds", "DisableHttpCaching"},
    {"issuers", "OAuth:Issuer"},
    {"kurrentdb_limits", "MaxAppendSize MaxAppendEventSize"},
    {"log_file_bytes", "LogFileSize"},
    {"log_file_count", "LogFileRetentionCount"},
    {"log_file_interval", "LogFileInterval"},
    {"log_folder", "Log"},
    {"log_format", "LogConsoleFormat"},
    {"log_level", "LogLevel"},
    {"log_requests", "LogHttpRequests"},
    {"max_append_bytes", "MaxAppendSize"},
    {"max_event_bytes", "MaxAppendEventSize"},
    {"otlp_protocol", "OpenTelemetry:Otlp:Protocol"},
    {"passwords", "AuthenticationType"},
    {"scavenge_history_days", "ScavengeHistoryMaxAge"},
    {"secure_tcp_port", "AdvertiseTcpPortToClientAs NodeTcpPort"},
    {"sign_in", "Insecure"},
    {"stats", "DisableStatsOnHttp StatsOnExt"},
    {"stats_stream_seconds", "StatsPeriodSec WriteStatsToDb StatsStorage"},
    {"tcp_port", "AdvertiseTcpPortToClientAs NodeTcpPort"},
    {"tls", "CertificateFile Dev"},
    {"url", "AdvertiseHostToClientAs NodeHostAdvertiseAs "
	    "AdvertiseNodePortToClientAs NodePortAdvertiseAs NodePort"},
};

void
sources_note(struct plan *p, const char *key, const char *source)
{
	if (json_object_get(p->sources, key) == NULL)
		json_object_set_new(
		    p->sources, key, json_pack("{ss}", "source", source));
}

void
sources_note_all(struct plan *p, const char *source)
{
	void *i;

	for (i = json_object_iter(p->settings); i != NULL;
	     i = json_object_iter_next(p->settings, i))
		sources_note(p, json_object_iter_key(i), source);
}

static void
note_given(
    struct plan *p, const struct overrides *all, const struct override *o)
{
	const struct setting *row = o->match.row;
	const char *name;

	if (row == NULL || row->kind >= SETTING_IGNORED ||
	    overrides_get(all, o->name) != o)
		return;
	name = arena_printf("%.*s", (int)strcspn(row->names, " *"), row->names);
	json_object_set_new(p->sources, name,
	    json_pack("{ss ss}", "source", o->label, "value",
		row->kind == SETTING_SECRET ? "(hidden)"
					    : overrides_text(all, name, "")));
}

void
sources_note_overrides(struct plan *p, const struct overrides *all)
{
	const struct override *o;
	char *rest;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(origins); i++)
		for (rest = arena_printf("%s", origins[i].names); rest != NULL;)
			if ((o = overrides_get(all, strsep(&rest, " "))) !=
			    NULL)
				sources_note(p, origins[i].key, o->label);
	for (o = all->items; o < all->items + all->n; o++)
		note_given(p, all, o);
	sources_note_all(p, "KurrentDB's default");
}
