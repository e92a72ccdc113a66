/*
 * groups - creating, changing and deleting consumer groups, and their parked
 * messages.  consumer.h delivers their messages.
 */
#ifndef FCGI_SERVICE_GROUPS_H
#define FCGI_SERVICE_GROUPS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"

struct request;
struct task;

/*
 * Execute a task to its end, with the client's rights.  Returns as
 * submit_change(); see task.h.
 */
enum err groups_run(struct request *, struct task *);

/*
 * Fail with the store's error about a group.  ERR_NO_EVENT becomes
 * ERR_NO_GROUP, and ERR_TAKEN becomes ERR_GROUP_EXISTS.  Returns false.
 */
bool groups_fail(
    struct request *, struct slice stream, struct slice group, enum err);

/* Fail a task that was not run with ERR_GROUP_SETTINGS.  Returns false. */
bool groups_refuse(struct request *, const struct task *, const char *sentence);

/*
 * Restart all groups, each in its own transaction: see lifecycle_restart().
 * Fails with ERR_DENIED unless the client is in $admins or $ops, or as
 * submit_change(); some may have been restarted then.
 */
bool groups_restart(struct request *);

/*
 * Complete and check the settings of a task, for protocols that send them as
 * plain numbers and follow KurrentDB's rules.  A strategy's name, unless empty,
 * overrides the one in the settings.  Fails with ERR_GROUP_SETTINGS.
 */
bool groups_check_settings(
    struct request *, struct task *, struct slice strategy);

/*
 * Call this before reading a stream.  If it holds a group's parked messages,
 * those that have just used up their retries are parked first.
 */
void groups_park_expired(struct request *, struct slice stream);

#endif
