#include "config.h"

#include <stdlib.h>
#include <strings.h>

#include "launcher/arena.h"
#include "launcher/console.h"
#include "launcher/output_folders.h"
#include "launcher/plan.h"
#include "launcher/settings/env_overrides.h"
#include "launcher/settings/kurrentdb_telemetry.h"
#include "launcher/settings/sources.h"
#include "launcher/volume.h"
#include "lib/config/conf.h"

#define ENDPOINT_VARIABLE "OTEL_EXPORTER_OTLP_ENDPOINT"

/* choices is "THEIRS=OURS ...", in the order of .NET's numbers for them. */
struct enum_setting {
	const char *name, *key, *choices;
};

static const struct enum_setting level = {"LogLevel", "log_level",
    "Default=info Verbose=debug Debug=debug Information=info Warning=warn "
    "Error=error Fatal=error"};
static const struct enum_setting format = {
    "LogConsoleFormat", "log_format", "Plain=text Json=json"};
static const struct enum_setting interval = {"LogFileInterval",
    "log_file_interval",
    "Infinite=never Year=year Month=month Day=day Hour=hour Minute=minute"};
static const struct enum_setting protocol = {"OpenTelemetry:Otlp:Protocol",
    "otlp_protocol", "Grpc=grpc HttpProtobuf=http/protobuf"};

static void
apply_enum(
    struct plan *p, const struct overrides *o, const struct enum_setting *s)
{
	const struct override *given = overrides_get(o, s->name);
	char *rest = arena_printf("%s", s->choices);
	const char *theirs, *ours, *expected = "";
	int i;

	if (given == NULL)
		return;
	for (i = 0; rest != NULL; i++) {
		theirs = strsep(&rest, "=");
		ours = strsep(&rest, " ");
		if (strcasecmp(given->value, theirs) == 0 ||
		    strcmp(given->value, arena_printf("%d", i)) == 0) {
			plan_default(p, s->key, json_string(ours));
			return;
		}
		expected = arena_printf("%s %s", expected, theirs);
	}
	console_warn("%s=%s is ignored; expected one of:%s", given->label,
	    given->value, expected);
}

static void
apply_count(struct plan *p, const struct override *given, const char *key)
{
	char *end;
	long n;

	if (given == NULL)
		return;
	n = strtol(given->value, &end, 10);
	if (*end == '\0' && n > 0 && n <= INT32_MAX)
		plan_default(p, key, json_integer(n));
	else
		console_warn("%s=%s is ignored; expected a number from 1 to %d",
		    given->label, given->value, INT32_MAX);
}

void
kurrentdb_telemetry_apply_console(struct plan *p, const struct overrides *o)
{
	apply_enum(p, o, &level);
	apply_enum(p, o, &format);
	if (overrides_bool(o, "LogHttpRequests", false))
		plan_default(p, "log_requests", json_true());
}

/* Nobody collects files from a container's own layer. */
static const char *
find_log_volume(void)
{
	if (volume_at("/var/log/kurrentdb") != VOLUME_NONE)
		return "/var/log/kurrentdb";
	return volume_at("/var/log/eventstore") != VOLUME_NONE
		   ? "/var/log/eventstore"
		   : NULL;
}

void
kurrentdb_telemetry_apply_files(struct plan *p, const struct overrides *o)
{
	const char *folder = overrides_text(o, "Log", find_log_volume());

	if (folder != NULL && !overrides_bool(o, "DisableLogFile", false))
		plan_default(p, "log_folder",
		    json_sprintf("%s/%s-%d" OUTPUT_LOG_SUFFIX,
			arena_absolute(folder), p->listen, p->port));
	apply_enum(p, o, &interval);
	apply_count(p, overrides_get(o, "LogFileSize"), "log_file_bytes");
	apply_count(
	    p, overrides_get(o, "LogFileRetentionCount"), "log_file_count");
}

/* KurrentDB wants the whole path of the metrics; Rill adds that itself. */
static bool
set_endpoint(struct plan *p, const char *label, const char *given)
{
	char *url = arena_printf("%s", arena_replace(given, "/v1/metrics", ""));
	size_t n = strlen(url);

	while (n > 0 && url[n - 1] == '/')
		url[--n] = '\0';
	if (!conf_is_url(url)) {
		console_warn("%s is ignored; expected a URL such as "
			     "http://collector:4317",
		    label);
		return false;
	}
	plan_default(p, "otlp_endpoint", json_string(url));
	sources_note(p, "otlp_endpoint", label);
	return true;
}

static bool
variable_is(const char *name, const char *value)
{
	const char *set = getenv(name);

	return set != NULL && strcasecmp(set, value) == 0;
}

void
kurrentdb_telemetry_apply_otlp(struct plan *p, const struct overrides *o)
{
	const struct override *given =
	    overrides_get(o, "OpenTelemetry:Otlp:Endpoint");
	const char *headers =
	    overrides_text(o, "OpenTelemetry:Otlp:Headers", NULL);
	const char *standard = getenv(ENDPOINT_VARIABLE);

	if (given != NULL && set_endpoint(p, given->label, given->value)) {
		apply_enum(p, o, &protocol);
		plan_default(p, protocol.key, json_string("grpc"));
	} else if (standard != NULL && *standard != '\0' &&
		   !variable_is("OTEL_SDK_DISABLED", "true") &&
		   set_endpoint(p, ENDPOINT_VARIABLE, standard) &&
		   variable_is("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc")) {
		plan_default(p, protocol.key, json_string("grpc"));
		sources_note(p, protocol.key, "OTEL_EXPORTER_OTLP_PROTOCOL");
	}
	if (headers != NULL)
		setenv(CONF_OTLP_HEADERS, headers, 1);
}
