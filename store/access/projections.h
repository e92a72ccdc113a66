/*
 * projections - whether somebody may read all that a projection reads, or has
 * its rights, and so may read what it computes.
 */
#ifndef STORE_ACCESS_PROJECTIONS_H
#define STORE_ACCESS_PROJECTIONS_H

#include <stdbool.h>

#include "lib/err.h"
#include "lib/slice.h"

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
 * Check the sources of a definition, the earlier ones that its states come
 * from, and the targets of the links that its run has followed.  Unknown
 * sources count as fromAll().  The targets grow while it runs, so check in the
 * transaction that reads the output, or after it.  Returns ERR_OK, ERR_DENIED,
 * or the error that reading the tables ended with.
 */
enum err projection_access_check(
    struct txn *, const struct identity *who, struct slice definition);

/*
 * Check that somebody holds each role in "rights" and "earlierRights" of a
 * definition, or of its copy.  Without them, that this is its owner and holds
 * each role in "runAs", which a copy does not list.  Returns as above.
 */
enum err projection_access_check_rights(struct txn *,
    const struct identity *who, const struct json_value *definition);

#endif
