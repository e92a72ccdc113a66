/*
 * kurrentdb_telemetry - KurrentDB's settings for the log and for OpenTelemetry.
 *
 * None of them stops a node: a value that cannot be used gets a warning.
 */
#ifndef LAUNCHER_SETTINGS_KURRENTDB_TELEMETRY_H
#define LAUNCHER_SETTINGS_KURRENTDB_TELEMETRY_H

struct overrides;
struct plan;

/* The level and the format, which must be known before anything is printed. */
void kurrentdb_telemetry_apply_console(struct plan *, const struct overrides *);

/* After the node's address is known. */
void kurrentdb_telemetry_apply_files(struct plan *, const struct overrides *);

/* Also reads OpenTelemetry's own variables, OTEL_EXPORTER_OTLP_*. */
void kurrentdb_telemetry_apply_otlp(struct plan *, const struct overrides *);

#endif
