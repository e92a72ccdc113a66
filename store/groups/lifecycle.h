/*
 * lifecycle - creating, changing, pausing, restarting and deleting a group.
 *
 * The caller has checked that a manager asks.  task.h has the outcomes.
 */
#ifndef STORE_GROUPS_LIFECYCLE_H
#define STORE_GROUPS_LIFECYCLE_H

#include "lib/err.h"

struct handling;

/* Of the group, only the key is set. */
enum err managing_make(struct handling *);

/*
 * Both drop the consumers.  A new start counts only while the group has made no
 * progress; otherwise the settings keep the old one.
 */
enum err managing_change(struct handling *);
enum err managing_delete(struct handling *);

/*
 * Drop the consumers, take back all messages, and reset their retry counts.  A
 * pause and the delays of waiting messages stay.
 */
enum err managing_restart(struct handling *);

/* TASK_PAUSE, TASK_RESUME. */
enum err managing_pause(struct handling *);

#endif
