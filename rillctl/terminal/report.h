/*
 * report - results that look the same whether the store is local or remote.
 */
#ifndef RILLCTL_TERMINAL_REPORT_H
#define RILLCTL_TERMINAL_REPORT_H

#include <stdbool.h>

struct json_t; /* of jansson */

/* A member that counts bytes, in MiB. */
double ctl_report_mib(const struct json_t *, const char *name);

/* The "members" of cluster-agent/commands.h; each gets "behind". */
void ctl_report_cluster(struct json_t *members, bool as_json);

/* A scavenge_report(): while it runs, on a terminal, and at its end. */
void ctl_report_scavenging(const struct json_t *);
void ctl_report_scavenged(const struct json_t *, bool as_json);

/* "folder", "isIncrement", "bytes", and perhaps the "reason" why it is full. */
void ctl_report_backup(const struct json_t *, bool as_json);

/* The line of `rillctl status` for a node that is a copy; else nothing. */
void ctl_report_copy(const struct json_t *status);

#endif
