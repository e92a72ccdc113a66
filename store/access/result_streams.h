/*
 * result_streams - a projection's result streams are for those who may read its
 * state.  This comes on top of the lists in access.h, and opens nothing.
 *
 * Nothing stored marks such a stream, since earlier releases and KurrentDB have
 * written them too.  It is one if a projection's definition gives its name,
 * and, outside $projections-, if it has metadata and any of its events is a
 * result.  A $r that somebody has chosen for it decides alone,
 * unless stream policies have replaced the ACLs; so does a policy's rule.
 *
 * Results outlive the source that they came from, and projections can share a
 * stream.  So beside the current version of those that wrote its two ends,
 * every version counts that gave the stream's name between them.
 */
#ifndef STORE_ACCESS_RESULT_STREAMS_H
#define STORE_ACCESS_RESULT_STREAMS_H

#include <stdbool.h>

#include "lib/err.h"

struct identity;
struct stream;
struct txn;

/* Which events the reader can get: hidden ones too, or not. */
enum result_events { RESULTS_STORED, RESULTS_SHOWN };

/*
 * Check a reader of a stream or metastream that stream_lookup() was called for,
 * and set holds_results.  Results keep is_public only if an anonymous reader
 * has passed.  Returns ERR_OK, ERR_DENIED, or the error that reading the tables
 * ended with.
 */
enum err result_access_check(struct txn *, const struct identity *who,
    struct stream *, enum result_events);

#endif
