/*
 * member_report - the answer to the command "cluster": see commands.h.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_MEMBER_REPORT_H
#define CLUSTER_AGENT_MEMBERSHIP_MEMBER_REPORT_H

struct cluster_node;
struct json_t; /* jansson's */

/* The caller drops it. */
struct json_t *member_report(struct cluster_node *);

#endif
