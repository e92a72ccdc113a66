/*
 * queries - whether somebody may ask for events by their types and tags.
 *
 * That takes the right to read the index of each type and tag that is named.
 * Only ACLs decide, never whether an event has the type or tag.
 *
 * All functions return ERR_OK, ERR_DENIED, or the errors of txn.h.
 */
#ifndef STORE_ACCESS_QUERIES_H
#define STORE_ACCESS_QUERIES_H

#include "lib/err.h"

struct filter;
struct identity;
struct query;
struct txn;

/* An item that names nothing needs no right here. */
enum err query_access_check(
    struct txn *, const struct identity *who, const struct query *);

/* For a filter's query, or the tag that it names as a secondary index. */
enum err query_access_check_filter(
    struct txn *, const struct identity *who, const struct filter *);

#endif
