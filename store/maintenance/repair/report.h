/*
 * report - what a repair gives up, and what else the operator must know.
 */
#ifndef STORE_MAINTENANCE_REPAIR_REPORT_H
#define STORE_MAINTENANCE_REPAIR_REPORT_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/slice.h"

struct json_t; /* jansson's */

/* Each is a JSON array. */
struct repair_report {
	struct json_t
	    *lost_events;      /* {"stream", "from", "to"}, both included */
	struct json_t *losses; /* sentences about all else that is lost */
	struct json_t *notes;  /* sentences that need no --force */
};

/* With copies of another's lines, unless that is NULL. */
void repair_report_init(struct repair_report *, const struct repair_report *);
void repair_report_fini(struct repair_report *);

void repair_report_events(
    struct repair_report *, struct slice stream, int64_t from, int64_t to);

/* Add a sentence to losses or notes. */
void repair_report_add(struct json_t *sentences, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

bool repair_report_has_loss(const struct repair_report *);

/* Add its lines to a buf, which remembers if memory runs out. */
void repair_report_print(struct buf *, const struct repair_report *);

#endif
