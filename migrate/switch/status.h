/*
 * status - prints where a switch stands.
 *
 * Both functions take the document of switch_report_describe(), which may have
 * come from another node.
 */
#ifndef MIGRATE_SWITCH_STATUS_H
#define MIGRATE_SWITCH_STATUS_H

struct json_t;

/* For rillctl switch status. */
void switch_status_print(const struct json_t *);

/* A line of rillctl status, or nothing if there is no switch.  May be NULL. */
void switch_status_print_line(const struct json_t *);

#endif
