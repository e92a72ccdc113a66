/*
 * verify_report - what became of the events of each stream of another server.
 */
#ifndef MIGRATE_VERIFY_REPORT_H
#define MIGRATE_VERIFY_REPORT_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct migrate_event;
struct store;

struct event_diff {
	void *streams; /* NULL at first */
};
void event_diff_fini(struct event_diff *);

/* Record an event whose match is set. */
void event_diff_record(
    struct event_diff *, const struct migrate_event *, bool is_past);

/*
 * Print a line for each stream that is not the same here, how many there are,
 * and what to do; *differ gets their number.  lacks_past says that not all of
 * earlier runs was recorded.  Returns what transaction_read() does.
 */
enum err event_diff_print(const struct event_diff *, struct store *,
    bool lacks_past, uint64_t *differ);

#endif
