/*
 * filtering - what a request says of the events that it wants: type=, stream=
 * and since= of its query.
 *
 * See docs/api/filters.md.
 */
#ifndef FCGI_HTTP_FILTERING_H
#define FCGI_HTTP_FILTERING_H

#include <stdbool.h>

struct buf;
struct etag;
struct filter;
struct request;

/* False: the reply says what is wrong with it. */
bool filtering_read(struct request *, struct filter *);

/*
 * Print it as a query, for links to go on with; mark stands before it, ? or &.
 * Nothing if there is no filter.
 */
void filtering_print(struct buf *, const struct filter *, char mark);

/* Have the tag of a page tell which filter it went through, if any. */
void filtering_mix(struct etag *, const struct filter *);

#endif
