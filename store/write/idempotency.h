/*
 * idempotency - what the ids of an append's events say: that it is new, that it
 * was written before, or that it contradicts the stream.
 *
 * Private to expected_version.c.  There are two sets of rules, both in
 * fcgi/openapi.json.  By Rill's own, a stream has an id once, and a soft
 * deletion frees the ids of its events.  By KurrentDB's, a deletion frees none,
 * and an append is a retry only if its first event is one.
 *
 * Both functions set the append's outcome, and is_retry of the work; for a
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
