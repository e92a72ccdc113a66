/*
 * stream_check - read one stream on both sides, as a client would.
 *
 * The sweep has compared the bytes.  This compares which events are shown: at
 * the start, at the end, and in the range that is in doubt.  Between them,
 * events are shown unless they are gone, and the sweep would have seen that.
 */
#ifndef MIGRATE_COMPARISON_STREAM_CHECK_H
#define MIGRATE_COMPARISON_STREAM_CHECK_H

#include "migrate/comparison/scope.h"

/*
 * What it finds may be lag.  Several threads may call it, each with its own
 * connection.  Fails as lookup.h and transaction_read() say, and reports that.
 */
enum err stream_check_run(const struct scope *, struct ctl_http *,
    const struct finding *, struct stream_verdict *);

#endif
