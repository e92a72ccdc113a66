/*
 * unsupported - what the source uses that will not work here, as its events
 * show.
 *
 * It is for the report before a copy.  What was deleted again is not named.
 */
#ifndef MIGRATE_UNSUPPORTED_H
#define MIGRATE_UNSUPPORTED_H

#include <stdbool.h>

#include "store/access/policies.h"

struct ctl_part_event;

/* All zero at first. */
struct ctl_unsupported {
	struct json_t
	    *lines; /* of the report, by the stream that they are about */
	bool is_truncated;
	enum policies_mode mode;
	bool has_policy;
	bool omits_policies;
};
void ctl_unsupported_fini(struct ctl_unsupported *);

/* Call it for each event of the source, in order, even if that is omitted. */
void ctl_unsupported_note(
    struct ctl_unsupported *, const struct ctl_part_event *);

/* Print the report, unless it is empty. */
void ctl_unsupported_print(const struct ctl_unsupported *);

#endif
