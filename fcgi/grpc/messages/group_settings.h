/*
 * group_settings - a consumer group's settings, as gRPC clients send them.
 */
#ifndef FCGI_GRPC_MESSAGES_GROUP_SETTINGS_H
#define FCGI_GRPC_MESSAGES_GROUP_SETTINGS_H

#include <stdbool.h>

#include "protocol/groups.pb-c.h"

struct request;
struct task;

/*
 * Fill in the task's settings; those that are not sent have HTTP's defaults.
 * Fails with ERR_INVALID, or as groups_check_settings().
 */
bool group_settings_read(
    struct request *, const Pb__GroupOptions *, struct task *);

#endif
