/*
 * quota - bounding the audit records that clients can cause at will.
 *
 * Each kind of record has a limit of its own, so a client that repeats one
 * hides no other.  What exceeds the limit is counted, and the count keeps the
 * kind.  A kind for which there is no room is counted under a broader one, of
 * which the caller has few.  Any thread may call these.
 */
#ifndef STORE_AUDIT_QUOTA_H
#define STORE_AUDIT_QUOTA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/mutex.h"
#include "lib/slice.h"

#define AUDIT_QUOTA_INTERVAL_MS 60000

struct audit_kind;
struct json_t;

struct audit_quota {
	int64_t burst; /* of a kind; then one record per interval */
	size_t max_kinds, max_kinds_per_client;
	struct mutex mutex;
	struct audit_kind *kinds; /* begins as NULL */
};

/* The objects are borrowed, and the quota keeps copies. */
struct audit_claim {
	struct slice client;
	const struct json_t *kind;
	const struct json_t *broader; /* it has a burst of 1 */
};

/*
 * Whether to write the record; if not, it is counted.  A kind gets at most one
 * burst between two calls of audit_quota_collect(), so records cannot pile up
 * while the store takes none.  now is of clock_mono_ms().
 */
bool audit_quota_admit(
    struct audit_quota *, const struct audit_claim *, int64_t now);

/*
 * An array for the caller to drop: each kind that has been counted for an
 * interval, with "count" added.  With now INT64_MAX that is every count, and
 * the quota is left without memory.
 */
struct json_t *audit_quota_collect(struct audit_quota *, int64_t now);

#endif
