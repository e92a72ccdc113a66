/*
 * pristine - whether a store has only what its first start writes: the account
 * admin.  Such a store counts as empty.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_PRISTINE_H
#define CLUSTER_AGENT_MEMBERSHIP_PRISTINE_H

#include <stdbool.h>
#include <stdint.h>

#include "store/bdb/txn.h"

/* position is the next event's.  Errors are those of any call on a table. */
enum err pristine_check(struct txn *, uint64_t position, bool *is_pristine);

#endif
