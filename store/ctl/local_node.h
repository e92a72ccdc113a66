/*
 * local_node - finding the rill.json of the node on this machine.
 */
#ifndef STORE_CTL_LOCAL_NODE_H
#define STORE_CTL_LOCAL_NODE_H

#include <stdbool.h>

/* Whether one is named or installed, readable or not.  option is --config. */
bool ctl_local_node_is_configured(const char *option);

/* That one, or else that of `make run`, or NULL.  The caller frees it. */
char *ctl_local_node_path(const char *option);

#endif
