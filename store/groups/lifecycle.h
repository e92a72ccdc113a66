/*
 * lifecycle - creating, changing, pausing, restarting and deleting a group.
 *
 * The caller has checked that a manager asks.  task.h has the outcomes.
 */
#ifndef STORE_GROUPS_LIFECYCLE_H
#define STORE_GROUPS_LIFECYCLE_H

#include "lib/err.h"

struct open_group;

/* Of the group, only the key is set. */
enum err lifecycle_create(struct open_group *);

/*
 * Both drop the consumers.  A new start counts only while the group has made no
 * progress; otherwise the settings keep the old one.
 */
enum err lifecycle_change(struct open_group *);
enum err lifecycle_delete(struct open_group *);

/*
 * Drop the consumers, reclaim all messages, and reset their retry counts.  A
 * pause and the delays of waiting messages stay.
 */
enum err lifecycle_restart(struct open_group *);

/* TASK_PAUSE, TASK_RESUME. */
enum err lifecycle_pause(struct open_group *);

#endif
