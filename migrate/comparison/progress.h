/*
 * progress - a comparer as the document "comparison".
 *
 * It has cursors, an event's id and names of streams, but no data.
 */
#ifndef MIGRATE_COMPARISON_PROGRESS_H
#define MIGRATE_COMPARISON_PROGRESS_H

#include <stdbool.h>

struct comparer;
struct json_t;

/*
 * The caller releases it.  If there are too many findings, *is_whole is false,
 * and the document asks for a review in place of the rest.  The place of a
 * gentle review is kept only with_gentle.
 */
struct json_t *comparison_progress_make(
    const struct comparer *, bool with_gentle, bool *is_whole);

/* Into a new comparer.  False: it is no such document; make another comparer.
 */
bool comparison_progress_read(struct comparer *, struct json_t *);

#endif
