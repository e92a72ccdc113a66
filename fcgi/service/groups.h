/*
 * groups - creating, changing and deleting consumer groups, and their parked
 * messages.  consumer.h delivers their messages.
 */
#ifndef FCGI_SERVICE_GROUPS_H
#define FCGI_SERVICE_GROUPS_H

#include <stdbool.h>

#include "store/base/err.h"
#include "store/base/slice.h"

struct clients_list;
struct request;
struct task;

/*
 * Carry out a task to its end, with the client's rights.  Returns as
 * submit_change(); see task.h.
 */
enum err groups_run(struct request *, struct task *);

/*
 * Fail with what the store said about a group.  ERR_NO_EVENT becomes
 * ERR_NO_GROUP, and ERR_TAKEN becomes ERR_GROUP_EXISTS.  Returns false.
 */
bool groups_fail(
    struct request *, struct slice stream, struct slice group, enum err);

/*
 * As clients_list_read().  An anonymous client does not get the login, name or
 * address of a consumer that is signed in.
 */
enum err groups_list_consumers(const struct request *, struct clients_list *);

/*
 * How many consumers count against a group's limit when this client joins.
 * Anonymous ones do not if it is signed in: they have to make room.
 */
size_t groups_count_rivals(
    const struct request *, struct slice stream, struct slice group);

/*
 * Complete and check the settings of a task, for protocols that send them as
 * plain numbers.  A strategy's name, unless empty, overrides the one in the
 * settings.  Fails with ERR_GROUP_SETTINGS.
 */
bool groups_check_settings(
    struct request *, struct task *, struct slice strategy);

/*
 * Call this before reading a stream.  If it holds a group's parked messages,
 * those that have just used up their retries are parked first.
 */
void groups_settle_parked(struct request *, struct slice stream);

#endif
