/*
 * kurrentdb_names - the part of /metrics that feeds dashboards and alerts
 * made for KurrentDB.  Metrics that have no meaning in Rill are left out.
 */
#ifndef FCGI_HTTP_METRICS_KURRENTDB_NAMES_H
#define FCGI_HTTP_METRICS_KURRENTDB_NAMES_H

struct inventory;
struct request;
struct snapshot;

/*
 * Add them to the reply, under the prefixes that "dashboard_metrics" selects.
 * The inventory may be NULL.
 */
void kurrentdb_names_print(
    struct request *, const struct snapshot *, const struct inventory *);

#endif
