/*
 * problems - a node's list of problems, from its agent or over HTTP.
 *
 * A list is the array "problems" of GET /problems, which the caller drops.
 */
#ifndef RILLCTL_CLIENT_PROBLEMS_H
#define RILLCTL_CLIENT_PROBLEMS_H

#include <jansson.h>
#include <stdbool.h>

struct conf;
struct ctl_args;
struct ctl_remote;

/* pings: also check that the node answers a request, which may take seconds. */
json_t *ctl_problems_of_folder(const struct conf *, bool pings);

/* NULL: the node does not tell this caller, which is not reported. */
json_t *ctl_problems_of_remote(struct ctl_remote *);

/*
 * For rillctl cluster: print on standard error those that its table does not
 * show, but that concern the cluster.  Drops the list, which may be NULL.
 */
void ctl_problems_warn_of_cluster(json_t *list);

/*
 * The end of rillctl status: print the problems; with --json, on standard
 * error.  The list may be NULL.  Returns the exit status that --check gives:
 * EXIT_FAILURE if there is any, EX_NOPERM for NULL.
 */
int ctl_problems_conclude(const struct ctl_args *, const json_t *list);

/* Add the members "problems", with their kinds, and "problemDetails". */
void ctl_problems_add_to(json_t *document, json_t *list);

#endif
