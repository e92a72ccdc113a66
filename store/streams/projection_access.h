/*
 * projection_access - whether somebody may read all that a projection reads,
 * and so what it computes.
 */
#ifndef STORE_STREAMS_PROJECTION_ACCESS_H
#define STORE_STREAMS_PROJECTION_ACCESS_H

#include "store/base/err.h"
#include "store/base/slice.h"

struct identity;
struct txn;

/*
 * sources is the JSON object that says what a projection reads: the member
 * "definition" of store/projections/projection.h.  Any other text counts as
 * fromAll().  Returns ERR_OK, ERR_DENIED, or the error that reading the tables
 * ended with.
 */
enum err projection_access_check(
    struct txn *, const struct identity *who, struct slice sources);

#endif
