/*
 * exporter - the thread that sends a worker's spans, and the node's metrics.
 *
 * No request waits for the collector: spans that do not fit are dropped.
 */
#ifndef FCGI_WORKER_OTLP_EXPORTER_H
#define FCGI_WORKER_OTLP_EXPORTER_H

struct otlp_exporter;
struct request;
struct server;

/* NULL: there is no otlp_endpoint. */
struct otlp_exporter *otlp_exporter_start(struct server *);

/* Sends the remaining spans.  Accepts NULL inside. */
void otlp_exporter_stop(struct otlp_exporter **);

/* Queue a finished request's span, if its caller has sampled the trace. */
void otlp_exporter_record(const struct request *);

#endif
