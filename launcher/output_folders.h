/*
 * output_folders - the folders for logs and backups, before root is given up.
 *
 * A container engine creates the missing source of a bind mount as root's, so
 * the user whom the node becomes could not write there.
 */
#ifndef LAUNCHER_OUTPUT_FOLDERS_H
#define LAUNCHER_OUTPUT_FOLDERS_H

#include <sys/types.h>

#define OUTPUT_LOG_SUFFIX "-cluster-node" /* of a folder in KurrentDB's Log */

struct plan;

/*
 * Give the user each such folder that is an empty mount of root's, and create
 * the node's own folder in KurrentDB's Log.  Nothing else is touched, since the
 * settings may be that user's to write.
 */
void output_folders_give(const struct plan *, uid_t, gid_t);

#endif
