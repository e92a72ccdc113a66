/*
 * peer_groups - creating and deleting consumer groups on the old server.
 *
 * There is no Update: KurrentDB ignores its start once a group has a
 * checkpoint, and a filtered group loses messages by it.
 */
#ifndef MIGRATE_WAY_BACK_PEER_GROUPS_H
#define MIGRATE_WAY_BACK_PEER_GROUPS_H

#include "lib/err.h"

struct ctl_http;
struct briefing;
struct group_key;
struct group_record;
struct peer_checkpoint;

/* Why KurrentDB cannot have such a group, or NULL. */
const char *peer_groups_refuse(
    const struct group_key *, const struct group_record *);

/* Name the settings that it will not have there.  title names the group. */
void peer_groups_describe(const struct group_key *, const struct group_record *,
    const char *title, struct briefing *);

/*
 * These succeed if it is so already.  They return what rpc_call() does, and
 * report failures.
 */
enum err peer_groups_create(struct ctl_http *, const struct group_key *,
    const struct group_record *, const struct peer_checkpoint *);
enum err peer_groups_delete(struct ctl_http *, const struct group_key *);

#endif
