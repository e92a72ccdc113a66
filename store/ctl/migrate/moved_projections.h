/*
 * moved_projections - definitions of projections, from another server.
 *
 * Event Store keeps each in $projections-NAME. They come disabled: while they
 * run there, what they emit comes over as well.  One that somebody has changed
 * or deleted here stays so.  Of the built-in ones only the query comes.
 */
#ifndef STORE_CTL_MIGRATE_MOVED_PROJECTIONS_H
#define STORE_CTL_MIGRATE_MOVED_PROJECTIONS_H

#include "store/base/err.h"

struct ctl_http;
struct event_line;
struct ctl_part;
struct store;

/*
 * Take over the definitions among the events of a page; of a Rill's only the
 * built-in ones, since its others are ordinary events.  Returns what
 * projection_make() does; the user has been told why.
 */
enum err ctl_moved_projections_take(struct store *, const struct ctl_part *);

/*
 * The text of a definition that a Rill has, disabled; the caller frees it.
 * NULL: the event is none, or needs no change.
 */
char *ctl_moved_projections_disable(const struct event_line *);

/*
 * Take over those that the server has beside them, and print what there is to
 * do.  With st NULL nothing is written.
 */
void ctl_moved_projections_end(struct store *st, struct ctl_http *);

#endif
