/*
 * filters - the options that select events, as the node's filters.
 */
#ifndef RILLCTL_CLIENT_FILTERS_H
#define RILLCTL_CLIENT_FILTERS_H

#include <stdbool.h>
#include <stdint.h>

struct ctl_args;

struct ctl_filters {
	char *query; /* "?type=a&since=...", percent-encoded; or NULL */
	int64_t since, until; /* in ticks; -1: not given */
};

/*
 * A time such as "2h" is fixed now, so that all pages have the same one.
 * Returns an exit status, and has reported a failure.  The caller frees the
 * query either way.
 */
int ctl_filters_read(struct ctl_filters *, const struct ctl_args *);

/* Read the time of an option.  False: standard error says what is wrong. */
bool ctl_filters_parse_time(
    int64_t *ticks, const char *option, const char *value);

#endif
