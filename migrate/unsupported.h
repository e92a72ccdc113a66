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

struct migrate_event;

/* All zero at first. */
struct unsupported {
	struct json_t *lines; /* of the report, by stream */
	bool is_truncated;
	enum policies_mode mode;
	bool has_policy;
	bool omits_policies;
};
void unsupported_fini(struct unsupported *);

/* Call it for each event of the source, in order, even if that is omitted. */
void unsupported_record(struct unsupported *, const struct migrate_event *);

/* Print the report, unless it is empty. */
void unsupported_print(const struct unsupported *);

#endif
