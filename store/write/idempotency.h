/*
 * idempotency - what the ids of an append's events say: that it is new, that it
 * was carried out before, or that it contradicts the stream.
 *
 * Private to judge.  There are two sets of rules, both in
 * docs/api/appending.md.  By Rill's own, a stream has an id once, and a soft
 * deletion frees the ids of its events.  By KurrentDB's, a deletion frees none,
 * and an append is a repeat only if its first event is one.
 *
 * Both functions set the append's outcome, and is_repeat of the work; for a
 * repeat also first and last.  They return the error if the tables cannot be
 * read.
 */
#ifndef STORE_WRITE_IDEMPOTENCY_H
#define STORE_WRITE_IDEMPOTENCY_H

#include "lib/err.h"
#include "store/write/expected_version.h"

/* Judge events whose stream is as they expect. */
enum err idempotency_check_expected(struct work *);

/*
 * Judge events that expect a version before the stream's last one.  They are
 * never written.
 */
enum err idempotency_check_behind(struct work *);

#endif
