/*
 * fetch - which messages a consumer gets.
 *
 * Those that wait come first, by place, and then what was never delivered.
 * What this consumer may not have stays for others, and so does what the
 * strategy gives to them.  An HTTP consumer is not part of the strategy, and
 * gets whatever is not reserved.
 *
 * In a pinned group a message is held back while another of its order key is in
 * flight, or an earlier one waits.  What a connected consumer has itself holds
 * nothing back, except that new messages wait for those that a retry has
 * overtaken.
 */
#ifndef STORE_GROUPS_DELIVERY_FETCH_H
#define STORE_GROUPS_DELIVERY_FETCH_H

#include <stdint.h>

#include "lib/err.h"

struct open_group;

/* Fill the task's empty page.  Assignees: store/bdb/tables/consumers.h. */
enum err fetch_run(struct open_group *, uint32_t assignee);

#endif
