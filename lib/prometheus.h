/*
 * prometheus - the text format of Prometheus, version 0.0.4.
 *
 * Begin a family, then print all of its samples.  Labels are passed as they
 * appear between the braces, so they must not come from a client; only
 * prometheus_labelled() prints names that clients have chosen.
 */
#ifndef LIB_PROMETHEUS_H
#define LIB_PROMETHEUS_H

#include <stdint.h>

#include "lib/buf.h"

#define PROMETHEUS_TYPE "text/plain; version=0.0.4; charset=utf-8"

struct prometheus {
	struct buf *buf;
	const char *prefix;
	const char *total;         /* what the names of counters end in */
	const uint32_t *limits_us; /* the upper bounds of histograms' buckets */
	size_t nlimits;
	char name[96]; /* of the family that was begun last */
};

/* Begin a family.  The name is without the prefix and the counters' ending. */
void prometheus_gauge(struct prometheus *, const char *name, const char *help);
void prometheus_counter(
    struct prometheus *, const char *name, const char *help);
void prometheus_histogram(
    struct prometheus *, const char *name, const char *help);

/* The labels may be "". */
void prometheus_int(struct prometheus *, const char *labels, uint64_t);
void prometheus_real(struct prometheus *, const char *labels, double);

/* The samples of one histogram, of which buckets has nlimits + 1. */
void prometheus_buckets(struct prometheus *, const char *labels,
    const uint64_t *buckets, uint64_t sum_us);

/*
 * A sample whose first labels may have any bytes as values.  There is at least
 * one of those, and a NULL name ends them.
 */
struct prometheus_label {
	const char *name;
	struct slice value;
};
void prometheus_labelled(struct prometheus *, const struct prometheus_label *,
    const char *labels, double);

#endif
