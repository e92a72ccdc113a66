/*
 * collector - the connection to otlp_endpoint, by HTTP or gRPC.
 */
#ifndef FCGI_WORKER_OTLP_COLLECTOR_H
#define FCGI_WORKER_OTLP_COLLECTOR_H

#include "lib/slice.h"

struct collector;
struct conf;

enum otlp_signal { OTLP_METRICS, OTLP_TRACES, OTLP_SIGNALS };

/* Reads OpenTelemetry's variables.  The settings must stay. */
struct collector *collector_new(const struct conf *);
void collector_free(struct collector **);

/*
 * Send an OtlpBatch once, within five seconds.  The first failure in a row is
 * logged, and so is the next success.
 */
void collector_send(struct collector *, enum otlp_signal, struct slice batch);

#endif
