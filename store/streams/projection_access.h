/*
 * projection_access - whether somebody may read all that a projection reads,
 * and so what it computes.
 */
#ifndef STORE_STREAMS_PROJECTION_ACCESS_H
#define STORE_STREAMS_PROJECTION_ACCESS_H

#include "store/base/err.h"
#include "store/base/slice.h"

struct identity;
struct json_value;
struct txn;

/*
 * The object in a definition, or in its copy, that says what it reads: see
 * store/projections/projection.h.  Of another kind if that is not known.
 */
struct json_value projection_access_sources(
    const struct json_value *definition);

/*
 * Check the sources of a definition, and the earlier ones that its states come
 * from.  Unknown ones count as fromAll().  Returns ERR_OK, ERR_DENIED, or the
 * error that reading the tables ended with.
 */
enum err projection_access_check(
    struct txn *, const struct identity *who, struct slice definition);

#endif
