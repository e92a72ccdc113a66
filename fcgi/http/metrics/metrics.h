/*
 * metrics - /metrics: Rill's own names, and then kurrentdb_names.h.
 */
#ifndef FCGI_HTTP_METRICS_METRICS_H
#define FCGI_HTTP_METRICS_METRICS_H

struct request;

/*
 * Append what the request's caller may see to its reply's body.  A failing
 * store does not fail the scrape: that is when it is needed most.
 */
void metrics_scrape(struct request *);

#endif
