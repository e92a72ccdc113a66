/*
 * connectors - their series in /metrics, which only $admins and $ops get by
 * name.
 */
#ifndef FCGI_HTTP_METRICS_CONNECTORS_H
#define FCGI_HTTP_METRICS_CONNECTORS_H

struct prometheus;
struct request;

/* Prints nothing if the store cannot be read. */
void connectors_print_metrics(struct prometheus *, const struct request *);

#endif
