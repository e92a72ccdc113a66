/*
 * statistics - how the node does, under the reference's keys.
 *
 * One such as sys-drive-data-usage names the groups that the value is in, with
 * '-' between them.  Keys for things that Rill does not have are left out.  The
 * drive is called "data", since nobody need know the path of the data folder.
 */
#ifndef FCGI_SERVICE_STATISTICS_H
#define FCGI_SERVICE_STATISTICS_H

#include <stdbool.h>
#include <stddef.h>

#include "store/base/slice.h"

struct buf;
struct request;
struct server;

struct statistics_form {
	const struct slice *path; /* the groups to go down to */
	size_t depth;
	bool is_flat;      /* keys as they are, not grouped; depth is 0 */
	bool has_metadata; /* each value with its title and category */
};

/* False: who asks may not see them, and the reply says so. */
bool statistics_may_look(struct request *);

/*
 * Add them as JSON.  False, nothing added: no group is at this path.  A single
 * value has no path of its own, as with the reference.
 */
bool statistics_print(
    struct buf *, struct server *, const struct statistics_form *);

#endif
