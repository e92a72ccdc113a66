/*
 * prometheus - the text format of Prometheus, version 0.0.4.
 *
 * Begin a family, then print all of its samples.  Labels are passed as they
 * stand between the braces, so they must not come from a client; only
 * prometheus_items() prints names that clients have chosen.
 */
#ifndef FCGI_HTTP_METRICS_PROMETHEUS_H
#define FCGI_HTTP_METRICS_PROMETHEUS_H

#include <stdbool.h>
#include <stdint.h>

struct buf;
struct inventory_list;

#define PROMETHEUS_TYPE "text/plain; version=0.0.4; charset=utf-8"

struct prometheus {
	struct buf *buf;
	const char *prefix;
	const char *total; /* what the names of counters end in */
	const char *stream_label, *group_label;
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

/* The samples of one histogram, whose buckets are those of tally.h. */
void prometheus_buckets(struct prometheus *, const char *labels,
    const uint64_t *buckets, uint64_t sum_us);

/* A sample for each item that has this figure, labelled with its names too. */
void prometheus_items(struct prometheus *, const char *labels,
    const struct inventory_list *, unsigned int figure);

/* Whole families of such samples.  A NULL name ends the table. */
struct prometheus_family {
	const char *name;
	void (*begin)(struct prometheus *, const char *name, const char *help);
	unsigned int figure;
	const char *help;
};
void prometheus_families(struct prometheus *, const struct prometheus_family *,
    const struct inventory_list *);

#endif
