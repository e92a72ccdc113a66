/*
 * node_folder - recognizes the folder that rill(1) was given.
 *
 * The store is in that folder itself, or after `make run` in a subfolder.  At
 * each start, rill writes the node's settings into another subfolder.
 */
#ifndef LIB_FILES_NODE_FOLDER_H
#define LIB_FILES_NODE_FOLDER_H

#include <stdbool.h>

bool node_folder_has_segments(const char *folder);

/* Whether a store is directly in this folder: whole, in part, or on its way. */
bool node_folder_has_store(const char *folder);

/*
 * Whether the folder has a store in either place, or settings.  A node that is
 * copying its cluster's store may have no tables yet.
 */
bool node_folder_is_used(const char *folder);

/*
 * The folder in which rill has generated this rill.json: an absolute path
 * without links, which the caller frees.  NULL: rill did not put it there.
 */
char *node_folder_of_config(const char *path);

#endif
