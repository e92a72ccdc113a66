/*
 * mirror - the way back as a service: see migrate/way_back/mirror.h.
 */
#ifndef MIGRATE_SWITCH_MIRROR_H
#define MIGRATE_SWITCH_MIRROR_H

struct switch_session;

/* "rillctl switch mirror": open the way back, or resume it.  An exit status. */
int switch_mirror(struct switch_session *);

/* The service: mirror until it is asked to end, or stops for good.  Likewise.
 */
int switch_mirror_run(struct switch_session *);

#endif
