#include "config.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#include "launcher/arena.h"
#include "launcher/settings/table.h"
#include "lib/array_size.h"
#include "lib/spelling.h"

#define KEY_SIZE        128
#define MAX_ITEM_DIGITS 6

static const struct setting table[] = {
    {SETTING_TEXT, .names = "Config"},
    {SETTING_BOOL, .names = "WhatIf"},
    {SETTING_BOOL, .names = "AllowUnknownOptions"},

    {SETTING_TEXT, .names = "Db"},
    {SETTING_BOOL, .names = "MemDb"},
    {SETTING_BOOL, .names = "UnsafeDisableFlushToDisk"},
    {SETTING_BOOL, .names = "AutoScavenge:Enabled"},
    {SETTING_NUMBER, .names = "ScavengeHistoryMaxAge"},
    {SETTING_NUMBER, .names = "MaxAppendSize"},
    {SETTING_NUMBER, .names = "MaxAppendEventSize"},
    {SETTING_TEXT, .names = "RunProjections"},
    {SETTING_NUMBER, .names = "ProjectionCompilationTimeout"},
    {SETTING_NUMBER, .names = "ProjectionExecutionTimeout"},
    {SETTING_NUMBER, .names = "MaxProjectionStateSize"},
    {SETTING_NUMBER, .names = "ProjectionsQueryExpiry"},
    {SETTING_BOOL, .names = "WriteStatsToDb"},
    {SETTING_TEXT, .names = "StatsStorage"},
    {SETTING_NUMBER, .names = "StatsPeriodSec"},

    {SETTING_BOOL, .names = "Insecure"},
    {SETTING_BOOL, .names = "DisableTls"},
    {SETTING_BOOL, .names = "Dev"},
    {SETTING_OPTIONAL, .names = "DevCertPath"},
    {SETTING_TEXT, .names = "CertificateFile"},
    {SETTING_OPTIONAL, .names = "CertificatePrivateKeyFile"},
    {SETTING_SECRET, .names = "CertificatePassword"},
    {SETTING_SECRET, .names = "CertificatePrivateKeyPassword"},
    {SETTING_BOOL, .names = "DisableClientAuthEkuValidation"},
    {SETTING_TEXT, .names = "TrustedRootCertificatesPath"},
    {SETTING_OPTIONAL, .names = "CertificateReservedNodeCommonName"},
    {SETTING_BOOL, .names = "UserCertificates:Enabled"},
    {SETTING_SECRET, .names = "DefaultAdminPassword"},
    {SETTING_SECRET, .names = "DefaultOpsPassword"},
    {SETTING_BOOL, .names = "AllowAnonymousStreamAccess"},
    {SETTING_BOOL, .names = "AllowAnonymousEndpointAccess"},
    {SETTING_BOOL, .names = "OverrideAnonymousEndpointAccessForGossip"},

    {SETTING_BOOL, .names = "EnableAtomPubOverHttp"},
    {SETTING_BOOL, .names = "DisableHttpCaching"},
    {SETTING_BOOL, .names = "DisableAdminUi"},
    {SETTING_BOOL, .names = "DisableGossipOnHttp"},
    {SETTING_BOOL, .names = "DisableStatsOnHttp"},
    {SETTING_BOOL, .names = "StatsOnExt*"},

    {SETTING_TEXT, .names = "NodeIp ExtIp"},
    {SETTING_PORT, .names = "NodePort HttpPort ExtHttpPort*"},
    {SETTING_OPTIONAL, .names = "AdvertiseHostToClientAs"},
    {SETTING_OPTIONAL,
	.names = "NodeHostAdvertiseAs ExtHostAdvertiseAs ExtIpAdvertiseAs*"},
    {SETTING_PORT,
	.names = "AdvertiseNodePortToClientAs AdvertiseHttpPortToClientAs"},
    {SETTING_PORT,
	.names =
	    "NodePortAdvertiseAs HttpPortAdvertiseAs ExtHttpPortAdvertiseAs*"},
    {SETTING_NUMBER, .names = "KeepAliveInterval"},
    {SETTING_NUMBER, .names = "KeepAliveTimeout"},
    {SETTING_TEXT, .names = "CompressionLevel"},
    {SETTING_NUMBER, .names = "Kestrel:Limits:MaxConcurrentConnections"},

    {SETTING_BOOL, .names = "TcpPlugin:EnableExternalTcp EnableExternalTcp"},
    {SETTING_BOOL, .names = "DisableExternalTcpTls"},
    {SETTING_NUMBER,
	.names = "TcpPlugin:NodeHeartbeatInterval NodeHeartbeatInterval "
		 "ExtTcpHeartbeatInterval"},
    {SETTING_NUMBER, .names =
			 "TcpPlugin:NodeHeartbeatTimeout NodeHeartbeatTimeout "
			 "ExtTcpHeartbeatTimeout"},
    {SETTING_PORT, .names = "TcpPlugin:NodeTcpPort NodeTcpPort ExtTcpPort"},
    {SETTING_PORT,
	.names = "AdvertiseTcpPortToClientAs TcpPlugin:NodeTcpPortAdvertiseAs "
		 "NodeTcpPortAdvertiseAs ExtTcpPortAdvertiseAs"},

    {SETTING_NUMBER, .names = "ClusterSize"},
    {SETTING_BOOL, .names = "DiscoverViaDns"},
    {SETTING_TEXT, .names = "ClusterDns"},
    {SETTING_PORT, .names = "ClusterGossipPort"},
    {SETTING_LIST, .names = "GossipSeed"},
    {SETTING_SECRET, .names = "ClusterSecret"},
    {SETTING_BOOL, .names = "ReadOnlyReplica"},
    {SETTING_BOOL, .names = "UnsafeAllowSurplusNodes"},
    {SETTING_NUMBER, .names = "NodePriority"},
    {SETTING_NUMBER, .names = "DeadMemberRemovalPeriodSec"},
    {SETTING_NUMBER, .names = "WriteTimeoutMs"},
    {SETTING_NUMBER, .names = "PrepareTimeoutMs"},
    {SETTING_NUMBER, .names = "CommitTimeoutMs"},
    {SETTING_TEXT, .names = "ReplicationIp IntIp"},
    {SETTING_PORT, .names = "ReplicationPort IntTcpPort"},
    {SETTING_OPTIONAL,
	.names =
	    "ReplicationHostAdvertiseAs IntHostAdvertiseAs IntIpAdvertiseAs*"},
    {SETTING_PORT,
	.names = "ReplicationTcpPortAdvertiseAs IntTcpPortAdvertiseAs"},
    {SETTING_PORT, .names = "IntHttpPort*"},
    {SETTING_NUMBER,
	.names = "ReplicationHeartbeatInterval IntTcpHeartbeatInterval"},
    {SETTING_NUMBER,
	.names = "ReplicationHeartbeatTimeout IntTcpHeartbeatTimeout"},

    {SETTING_TEXT, .names = "AuthenticationType"},
    {SETTING_TEXT, .names = "AuthenticationConfig"},
    {SETTING_BOOL, .names = "Connectors:Enabled"},
    {SETTING_SECRET, .names = "Connectors:DataProtection:Token"},
    {SETTING_OPTIONAL, .names = "Connectors:DataProtection:TokenFile"},
    {SETTING_TEXT, .names = "OAuth:Issuer"},
    {SETTING_TEXT, .names = "OAuth:Audience"},
    {SETTING_OPTIONAL, .names = "OAuth:Idp"},
    {SETTING_OPTIONAL, .names = "OAuth:ClientId"},
    {SETTING_SECRET, .names = "OAuth:ClientSecret"},
    {SETTING_LIST, .names = "OAuth:AdditionalEndpointBaseAddresses"},
    {SETTING_BOOL, .names = "OAuth:DisableIssuerValidation"},
    {SETTING_BOOL, .names = "OAuth:Insecure"},
    {SETTING_IGNORED, "OAuth:DisableCodeChallengeMethodsSupportedValidation",
	.note = "Rill always uses S256, whatever the provider lists"},
    {SETTING_TEXT, .names = "Authorization:DefaultPolicyType"},

    {SETTING_TEXT, .names = "Log", .is_minor = true},
    {SETTING_TEXT, .names = "LogLevel", .is_minor = true},
    {SETTING_TEXT, .names = "LogConsoleFormat", .is_minor = true},
    {SETTING_TEXT, .names = "LogFileSize", .is_minor = true},
    {SETTING_TEXT, .names = "LogFileInterval", .is_minor = true},
    {SETTING_TEXT, .names = "LogFileRetentionCount", .is_minor = true},
    {SETTING_BOOL, .names = "DisableLogFile", .is_minor = true},
    {SETTING_BOOL, .names = "LogHttpRequests", .is_minor = true},
    {SETTING_TEXT,
	.names =
	    "OpenTelemetry:Metrics:Otlp:Endpoint OpenTelemetry:Otlp:Endpoint",
	.is_minor = true},
    {SETTING_TEXT,
	.names =
	    "OpenTelemetry:Metrics:Otlp:Protocol OpenTelemetry:Otlp:Protocol",
	.is_minor = true},
    {SETTING_SECRET,
	.names =
	    "OpenTelemetry:Metrics:Otlp:Headers OpenTelemetry:Otlp:Headers",
	.is_minor = true},

    {SETTING_REFUSED, "AuthorizationType",
	"Rill has only ACLs and stream policies", .harmless = "internal"},
    {SETTING_REFUSED, "Transform", "Rill does not encrypt its files",
	.harmless = "identity"},
    {SETTING_REFUSED, "EncryptionAtRest:Enabled",
	"Rill does not encrypt its files", .harmless = "false"},
    {SETTING_REFUSED, "Archiver Archive:Enabled",
	"Rill neither reads nor writes an archive", .harmless = "false"},
    {SETTING_REFUSED,
	"CertificateSubjectName CertificateThumbprint "
	"TrustedRootCertificateSubjectName TrustedRootCertificateThumbprint",
	.note =
	    "Rill reads certificates from files, not from a certificate store"},
    {SETTING_REFUSED, "ExtSecureTcpPort* IntSecureTcpPort*",
	"with CertificateFile, Rill serves TLS on the usual ports",
	.harmless = "0"},
    {SETTING_REFUSED, "UseInternalSsl* DisableInsecureTcp*",
	"with CertificateFile, Rill serves TLS on the usual ports",
	.harmless = "false"},

    {SETTING_IGNORED,
	"StartStandardProjections GossipOnSingleNode "
	"SecondaryIndexing:Enabled",
	.note = "it is always on"},
    {SETTING_IGNORED, "AdminOnExt* GossipOnExt*",
	"all ports serve the same routes, and check rights", "true",
	.warns = true},
    {SETTING_IGNORED, "DisableFirstLevelHttpAuthorization",
	"all routes check rights", "false", .warns = true},
    {SETTING_IGNORED, "EnableUnixSocket",
	"no socket gives all rights without a password", "false",
	.warns = true},
    {SETTING_IGNORED, "TcpPlugin:TcpReadTimeoutMs TcpReadTimeoutMs",
	"a read that has waited is answered, not dropped", .warns = true},
    {SETTING_IGNORED,
	"ConnectionPendingSendBytesThreshold ConnectionQueueSizeThreshold",
	"a slow client is paused, so no queue grows", .warns = true},
    {SETTING_IGNORED, "EnableTrustedAuth",
	.note = "name the proxy's address with --set trusted_auth",
	.harmless = "false", .warns = true},
    {SETTING_IGNORED, "TelemetryOptout", .note = "there is no telemetry"},
    {SETTING_IGNORED, "Index", .note = "indexes are part of the store"},
    {SETTING_IGNORED, "UnsafeIgnoreHardDelete",
	.note = "a tombstone is permanent", .harmless = "false", .warns = true},
    {SETTING_IGNORED, "LogConfig StructuredLog*",
	.note = "LogLevel and LogConsoleFormat apply to the whole log",
	.warns = true},
    {SETTING_IGNORED, "LogFailedAuthenticationAttempts",
	"the audit log records them: --set audit=true", "false", .warns = true},
    {SETTING_IGNORED,
	"GossipIntervalMs GossipAllowedDifferenceMs GossipTimeoutMs "
	"LeaderElectionTimeoutMs "
	"PrepareCount CommitCount "
	"MaxTruncation "
	"DisableInternalTcpTls IntHttpPortAdvertiseAs* "
	"IntSecureTcpPortAdvertiseAs* SslTargetHost* SslValidateServer*",
	.note = "it tunes KurrentDB's replication"},
    {SETTING_IGNORED,
	"ExtHttpPrefixes* IntHttpPrefixes* HttpPrefixes* AddInterfacePrefixes* "
	"ExtSecureTcpPortAdvertiseAs*",
	.note = "it tunes KurrentDB's connections"},
    {SETTING_IGNORED,
	"CachedChunks ChunksCacheSize ChunkSize ChunkInitialReaderCount "
	"DbLogFormat MinFlushDelayMs WriteThrough Unbuffered "
	"ReduceFileCachePressure SkipDbVerify SkipIndexVerify "
	"SkipIndexScanOnReads MaxMemTableSize HashCollisionReadLimit "
	"UseIndexBloomFilters IndexCacheSize IndexCacheDepth "
	"IndexBitnessVersion MaxAutoMergeIndexLevel OptimizeIndexMerge "
	"StreamInfoCacheCapacity StreamExistenceFilterSize AlwaysKeepScavenged "
	"DisableScavengeMerging ScavengeBackendPageSize "
	"ScavengeBackendCacheSize ScavengeHashUsersCacheCapacity "
	"BetterOrdering*",
	.note = "it tunes KurrentDB's storage engine"},
    {SETTING_IGNORED,
	"ProjectionThreads FaultOutOfOrderProjections "
	"MaxPartitionStateCacheSize",
	.note = "it tunes KurrentDB's projection engine"},
    {SETTING_IGNORED,
	"WorkerThreads ReaderThreadsCount InitializationThreads "
	"EnableHistograms RemoveDevCerts "
	"AuthorizationConfig CertificateStoreLocation "
	"CertificateStoreName TrustedRootCertificateStoreLocation "
	"TrustedRootCertificateStoreName MonoMinThreadpoolSize* Defines* "
	"Force*",
	.note = "it concerns KurrentDB's runtime"},
};
#define ROWS ARRAY_SIZE(table)

/* Lower case, with colons between sections and no other punctuation. */
static const char *
normalize(char key[KEY_SIZE], struct slice name)
{
	size_t i, n = 0;

	for (i = 0; i < name.n && n < KEY_SIZE - 1; i++)
		if (n > 0 && slice_starts(slice_from(name, i), "__"))
			key[n++] = ':';
		else if (strchr("-_*", name.p[i]) == NULL)
			key[n++] = (char)tolower((unsigned char)name.p[i]);
	key[n] = '\0';
	/* Before 24.10, plugins had a section of their own. */
	return strncmp(key, "plugins:", 8) == 0 ? key + 8 : key;
}

/* The index of the matching name, which *found gets; -1: none. */
static int
search_row(const struct setting *row, const char *key, bool by_typo,
    struct slice *found)
{
	struct slice rest = slice_str(row->names);
	char known[KEY_SIZE];
	int i;

	for (i = 0; rest.n > 0; i++) {
		*found = slice_take(&rest, ' ');
		normalize(known, *found);
		if (by_typo ? spelling_is_typo(key, known)
			    : strcmp(key, known) == 0)
			return i;
	}
	return -1;
}

/* Cut ":N" off the key, and return N + 1.  0: it does not end like that. */
static int
cut_item_number(char *key)
{
	char *colon = strrchr(key, ':');
	size_t n = colon != NULL ? strspn(colon + 1, "0123456789") : 0;

	if (n == 0 || n > MAX_ITEM_DIGITS || colon[1 + n] != '\0')
		return 0;
	*colon = '\0';
	return (int)strtol(colon + 1, NULL, 10) + 1;
}

struct setting_match
setting_table_find(const char *name)
{
	char buffer[KEY_SIZE] = "";
	const char *key = normalize(buffer, slice_str(name));
	struct setting_match m = {.is_nested = strchr(buffer, ':') != NULL};
	struct slice found;
	size_t i;

	m.item = cut_item_number(buffer);
	for (i = 0; i < ROWS && m.row == NULL; i++)
		if ((m.item == 0 || table[i].kind == SETTING_LIST) &&
		    (m.index = search_row(&table[i], key, false, &found)) >=
			0) {
			m.row = &table[i];
			m.is_v5 = slice_find(found, '*') < found.n;
		}
	return m;
}

const char *
setting_table_strip_root(const char *name)
{
	if (strncasecmp(name, "KurrentDB:", 10) == 0 ||
	    strncasecmp(name, "EventStore:", 11) == 0)
		return name + strcspn(name, ":") + 1;
	return name;
}

const char *
setting_table_suggest(const char *name)
{
	char buffer[KEY_SIZE];
	const char *key = normalize(buffer, slice_str(name));
	struct slice found;
	size_t i;

	cut_item_number(buffer);
	for (i = 0; i < ROWS; i++)
		if (search_row(&table[i], key, true, &found) >= 0)
			return arena_printf(
			    "%.*s", (int)slice_find(found, '*'), found.p);
	return NULL;
}
