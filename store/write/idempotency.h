/*
 * idempotency - what the ids of an append's events say: that it is new, that it
 * was written before, or that it contradicts the stream.
 *
 * Private to append.  There are two sets of rules, both in
 * fcgi/openapi.json.  By Rill's own, a stream has an id once, and a soft
 * deletion frees the ids of its events.  By KurrentDB's, a deletion frees none,
 * and an append is a retry only if its first event is one.
 *
 * There, an event is *stale* once its stream hides it and some 100,000 others
 * have followed.  Its id then makes a retry only with the same type and data,
 * so that a stream can be deleted and rewritten with its ids.  An event that is
 * scavenged or only in the bucket cannot be compared, and counts as different,
 * unless an erasure may have touched its stream: then the append is refused.
 * Once an event has been rewritten, the stale ones up to 1,000 behind it are
 * new too.  A new event takes over the id of a hidden one (rows.h), so that its
 * own retry is recognized.  One that was written while the older was shown is
 * searched for, within bounds.
 *
 * Both checks set the append's outcome, and is_retry of the work; for a
 * retry also first and last.  They return the error if the tables cannot be
 * read.
 */
#ifndef STORE_WRITE_IDEMPOTENCY_H
#define STORE_WRITE_IDEMPOTENCY_H

#include "lib/err.h"
#include "store/write/expected_version.h"

/* Check events whose stream is as they expect. */
enum err idempotency_check_expected(struct work *);

/*
 * Check events that expect a version before the stream's last one.  They are
 * never written.
 */
enum err idempotency_check_behind(struct work *);

#endif
