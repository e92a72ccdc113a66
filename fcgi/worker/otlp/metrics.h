/*
 * metrics - a scrape as OTLP, so that both have the same series and names.
 */
#ifndef FCGI_WORKER_OTLP_METRICS_H
#define FCGI_WORKER_OTLP_METRICS_H

#include "lib/buf.h"

/*
 * Append the metrics of a text to an OtlpBatch.  The text is as
 * lib/prometheus.c prints it, and is overwritten.  Counters began at start, in
 * ticks.
 */
void otlp_add_metrics(struct buf *batch, char *text, int64_t start);

#endif
