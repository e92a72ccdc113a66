/*
 * group_settings - what a gRPC client asks of a consumer group.
 */
#ifndef FCGI_GRPC_GROUP_SETTINGS_H
#define FCGI_GRPC_GROUP_SETTINGS_H

#include "protocol/groups.pb-c.h"
#include "store/settings/subscription_settings.h"

/*
 * The settings that a group gets, and its start as a place of source.h.  What
 * is not said is as HTTP has it.  Unless they are fit, why is a sentence on
 * what is wrong.
 */
enum group_call_verdict {
	GROUP_CALL_FIT,
	GROUP_CALL_MALFORMED,
	GROUP_CALL_UNFIT /* no group can work with such numbers, or strategy */
};
enum group_call_verdict group_call_settings(const Pb__GroupOptions *,
    struct subscription_settings *, char why[SUBSCRIPTION_WHY_SIZE]);

#endif
