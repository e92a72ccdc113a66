/*
 * follow - a store that copies a running server as a service, and refuses
 * writes.  Each function returns an exit status.
 */
#ifndef MIGRATE_SWITCH_FOLLOW_H
#define MIGRATE_SWITCH_FOLLOW_H

struct switch_session;

/*
 * Take the lock, check that this store can follow the peer, enter
 * SWITCH_FOLLOWING, and copy the options' folder.  The session keeps the lock.
 * A dry run only checks.  It can be repeated, also with a new address or login.
 */
int switch_follow_begin(struct switch_session *);

/* rillctl switch follow: that, and what the user should know. */
int switch_follow(struct switch_session *);

/* The service's work: see service.h. */
int switch_follow_run(struct switch_session *);

#endif
