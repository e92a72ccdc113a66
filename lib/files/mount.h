/*
 * mount - the mount that a path is on, as this process sees it.
 */
#ifndef LIB_FILES_MOUNT_H
#define LIB_FILES_MOUNT_H

#include <stdbool.h>

#include "lib/slice.h"

/* The slices are fields of /proc/self/mountinfo, with its escapes. */
struct mount {
	char *line;
	struct slice device; /* the same for mounts that share their locks */
	struct slice source; /* the folder of the file system that is mounted */
	struct slice target, type;
	struct slice options; /* of the file system, with commas between them */
};

/*
 * A path that does not exist is judged by the nearest folder above it.  False:
 * nobody can tell.  mount_fini() follows either way.
 */
bool mount_find(struct mount *, const char *path);
void mount_fini(struct mount *);

/*
 * Whether another kernel, or a mount with locks of its own, may show the same
 * files: true of all but the types that are known to be local.
 */
bool mount_may_be_shared(const struct mount *);

/*
 * The option that keeps locks from reaching the server, as in "nolock".  Empty:
 * there is none.
 */
struct slice mount_local_locks_option(const struct mount *);

#endif
