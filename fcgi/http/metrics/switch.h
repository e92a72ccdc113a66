/*
 * switch - the metrics of following or mirroring another server.
 */
#ifndef FCGI_HTTP_METRICS_SWITCH_H
#define FCGI_HTTP_METRICS_SWITCH_H

struct prometheus;
struct store;

/* Prints nothing if the store cannot be read. */
void switch_print_metrics(struct prometheus *, struct store *);

#endif
