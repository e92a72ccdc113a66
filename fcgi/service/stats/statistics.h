/*
 * statistics - the node's figures, under Event Store's keys.
 *
 * A key such as sys-drive-data-usage is a path of groups, separated by '-'.
 * Collectors need every key, so a figure of something that Rill does not have
 * is 0.  The drive is called "data", so that the path of the data folder stays
 * private.
 */
#ifndef FCGI_SERVICE_STATS_STATISTICS_H
#define FCGI_SERVICE_STATS_STATISTICS_H

#include <stdbool.h>
#include <stddef.h>

#include "store/problems/problems.h"

struct request;
struct server;

#define STATISTIC_SIZE 48
#define STATISTICS_MAX 112

struct statistic {
	char key[STATISTIC_SIZE];
	const char *title; /* static */
	bool is_text;      /* which needs no escapes; else it is JSON */
	bool is_null;      /* else JSON is a number */
	char value[STATISTIC_SIZE];
};

/* Those of a group follow each other. */
struct statistics {
	struct statistic all[STATISTICS_MAX];
	size_t n;
};

/* Whether the client may see them.  Fails with ERR_DENIED. */
bool statistics_may_read(struct request *);

/* How much the client may see of the node's problems. */
enum problem_sight statistics_problem_sight(const struct request *);

void statistics_read(struct statistics *, struct server *);

#endif
