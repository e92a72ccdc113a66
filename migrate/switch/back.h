/*
 * back - turning back to the old server, or to an empty one.
 *
 * Whatever takes long happens while clients still write here: the report, the
 * mirror's backlog, the comparison's sweep.  Writes are then refused, and only
 * the tail, the projections and the groups remain.
 *
 * It can be killed at any point, and repeated.  The document "back" says that
 * the events have been verified and the old groups deleted.  From then on
 * clients may be using the old server, so a repeat only adds what is missing.
 */
#ifndef MIGRATE_SWITCH_BACK_H
#define MIGRATE_SWITCH_BACK_H

struct switch_session;

/* "rillctl switch back", also with --dry-run or --reader.  An exit status. */
int switch_back(struct switch_session *);

#endif
