/*
 * inventory - the figures of consumer groups and projections, for /metrics.
 *
 * The sums cover all of them and name none.  The lists have those that the
 * caller would find in /subscriptions and /projections, up to a limit.
 * Transient projections are left out.
 */
#ifndef FCGI_SERVICE_STATS_INVENTORY_H
#define FCGI_SERVICE_STATS_INVENTORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/prometheus.h"
#include "lib/slice.h"

struct request;

#define INVENTORY_MAX 1000 /* in each list */

enum inventory_group_figure {
	INVENTORY_LAG,     /* messages that consumers have yet to get */
	INVENTORY_LAG_AGE, /* in seconds */
	INVENTORY_IN_FLIGHT,
	INVENTORY_PARKED,
	INVENTORY_PARKED_AGE, /* of the oldest, in seconds */
	INVENTORY_EVER_PARKED,
	INVENTORY_UNPARKINGS,
	INVENTORY_CONSUMERS,
	INVENTORY_DELIVERED,
	/* Of a group on a stream; -1: there is none yet. */
	INVENTORY_KNOWN_NUMBER,
	INVENTORY_DONE_NUMBER,
	/* Of a group on $all, as gRPC clients see positions. */
	INVENTORY_KNOWN_POSITION,
	INVENTORY_DONE_POSITION,
	INVENTORY_FIGURES
};

enum inventory_projection_figure {
	INVENTORY_RUNNING, /* one of these three is 1 */
	INVENTORY_STOPPED,
	INVENTORY_FAULTED,
	INVENTORY_STALLED,  /* stopped, although it is enabled */
	INVENTORY_PROGRESS, /* 0 to 1 */
	INVENTORY_HANDLED,  /* events since it was started */
	INVENTORY_STATE_SIZE
};

struct inventory_item {
	struct slice name, stream;         /* a projection has no stream */
	double figures[INVENTORY_FIGURES]; /* NAN: it does not apply */
};

struct inventory_list {
	struct inventory_item items[INVENTORY_MAX];
	size_t n;
	uint64_t omitted; /* because of the limit */
};

struct inventory_group_sums {
	uint64_t n;
	uint64_t max_lag;
	uint64_t in_flight, waiting, parked;
	uint64_t delivered, acked;
};

struct inventory {
	struct inventory_group_sums sums;
	uint64_t faulted; /* projections */
	struct inventory_list groups, projections;
};

/*
 * The caller frees *out; the names are in the request's page.  ERR_NO_MEMORY,
 * or an error of the store: *out is NULL.
 */
enum err inventory_read(struct inventory **out, struct request *);

/* Where a list is printed, and what the labels with its names are called. */
struct inventory_output {
	struct prometheus *text;
	const struct inventory_list *list;
	const char *stream_label; /* NULL for projections */
	const char *name_label;
};

/* A sample for each item that has this figure, with these labels too. */
void inventory_print(
    const struct inventory_output *, const char *labels, unsigned int figure);

/* Whole families of such samples.  A NULL name ends the table. */
struct inventory_family {
	const char *name;
	void (*begin)(struct prometheus *, const char *name, const char *help);
	unsigned int figure;
	const char *help;
};
void inventory_print_families(
    const struct inventory_output *, const struct inventory_family *);

#endif
