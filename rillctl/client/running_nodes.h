/*
 * running_nodes - the nodes that rill(1) runs on this machine.
 *
 * They are found by their processes, so no file is left behind to go stale, and
 * there is no shared place where one could be planted.  Nodes in other network
 * namespaces are left out: their addresses mean something else here.  Only root
 * sees those of other users.
 */
#ifndef RILLCTL_CLIENT_RUNNING_NODES_H
#define RILLCTL_CLIENT_RUNNING_NODES_H

#include <stdbool.h>
#include <stddef.h>

#define CTL_RUNNING_MAX 64

struct ctl_running_node {
	char *data;   /* the folder, as rill names it */
	char *url;    /* where this machine reaches it */
	char *config; /* through /proc, so the folder may be renamed */
	bool is_own;  /* this user runs it, and alone can write its files */
};

struct ctl_running {
	struct ctl_running_node nodes[CTL_RUNNING_MAX]; /* own ones first */
	size_t n, nown;
};

void ctl_running_init(struct ctl_running *);
void ctl_running_fini(struct ctl_running *);

/* The node that has this rill.json, by whatever path; or NULL. */
const struct ctl_running_node *ctl_running_find(
    const struct ctl_running *, const char *config);

/* Print how to name each node but one, which may be NULL. */
void ctl_running_print(
    const struct ctl_running *, const struct ctl_running_node *except);

#endif
