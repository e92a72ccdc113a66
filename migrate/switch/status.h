/*
 * status - prints where a switch stands.
 *
 * The functions take the document of switch_report_describe(), which may have
 * come from another node.
 */
#ifndef MIGRATE_SWITCH_STATUS_H
#define MIGRATE_SWITCH_STATUS_H

#include "lib/err.h"

struct json_t;
struct txn;

/*
 * A txn_body_f that adds "stoppedConnectors" to such a document: the ids of
 * those that `switch over` has stopped and not started.  Errors are the
 * table's.
 */
enum err switch_status_add_connectors(struct txn *, void *document);

/* For rillctl switch status. */
void switch_status_print(const struct json_t *);

/* A line of rillctl status, or nothing if there is no switch.  May be NULL. */
void switch_status_print_line(const struct json_t *);

#endif
