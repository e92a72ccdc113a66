/*
 * verify_events - what became of the events of each stream of another server.
 */
#ifndef MIGRATE_VERIFY_EVENTS_H
#define MIGRATE_VERIFY_EVENTS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct ctl_part_event;
struct store;

struct ctl_compare {
	void *streams; /* NULL at first */
};
void ctl_compare_fini(struct ctl_compare *);

/* Note an event, of which the verdict says what stands here. */
void ctl_compare_note(
    struct ctl_compare *, const struct ctl_part_event *, bool is_past);

/*
 * Print a line for each stream that is not the same here, how many there are,
 * and what to do; *differ gets their number.  lacks_past says that not all of
 * earlier runs was noted.  Returns what run_read() does.
 */
enum err ctl_compare_print(const struct ctl_compare *, struct store *,
    bool lacks_past, uint64_t *differ);

#endif
