/*
 * finish - rillctl switch finish: leave any phase, forget the peer and its
 * login, and take writes.
 */
#ifndef MIGRATE_SWITCH_FINISH_H
#define MIGRATE_SWITCH_FINISH_H

struct switch_session;

/* An exit status.  EX_DATAERR: it would give something up, and lacks --force.
 */
int switch_finish(struct switch_session *);

#endif
