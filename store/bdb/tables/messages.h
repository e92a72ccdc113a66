/*
 * messages - a group's messages that are in flight or waiting.
 *
 *   key     2 | stream :: name | NUL | place / 32 v
 *   value   for each message: place % 32 and flags 1 | retries v |
 *           due and assignee v | source v | event id 16
 *
 * These rows are in the table of groups.h, and have the same 0 in front if the
 * group has a filter.  All other messages below the group's next place are
 * done.  So a request changes few rows, however many messages it is about, and
 * what is done takes no space.
 */
#ifndef STORE_BDB_TABLES_MESSAGES_H
#define STORE_BDB_TABLES_MESSAGES_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/guid.h"
#include "store/bdb/tables/groups.h"

#define MESSAGE_BLOCK       32 /* places */
#define MESSAGE_BLOCK_BYTES (MESSAGE_BLOCK * (1 + 3 * VARINT_MOST + 16))
#define MESSAGE_ASSIGNEES   500000

/* The due time of a redelivery that need not wait, whatever the clock does. */
#define MESSAGE_AT_ONCE GROUP_SCAN_IS_TIME

enum message_state { MESSAGE_IN_FLIGHT, MESSAGE_WAITING };

struct message {
	int64_t place;
	enum message_state state;
	uint32_t retries;
	/*
	 * In ms since 1970.  In flight: its delivery plus the group's timeout,
	 * or INT64_MAX from a version before 0.4.  Else it waits until then.
	 */
	int64_t due;
	uint64_t source; /* see group_feed_order_key() */
	struct guid id;
	/* Who has it, or whom it waits for: see consumers.h.  0: nobody. */
	uint32_t assignee;
	bool is_restricted; /* the consumer that was chosen may not read it */
};

struct message_block {
	uint64_t number;
	unsigned int n; /* by place, ascending */
	struct message messages[MESSAGE_BLOCK];
};

/* Whether a message has changed. */
bool message_differs(const struct message *, const struct message *before);

/* The first block from this number on.  ERR_NO_EVENT: there is none. */
enum err tbl_messages_next(struct txn *, const struct group_key *,
    uint64_t number, struct message_block *);

/*
 * The first block from a number on that a function returns true for, in a
 * transaction that writes; it may not write to the table.  ERR_NO_EVENT: there
 * is none.
 */
typedef bool tbl_messages_picks_f(void *arg, const struct message_block *);
struct messages_search {
	uint64_t from;
	tbl_messages_picks_f *picks;
	void *arg;
};
enum err tbl_messages_find(struct txn *, const struct group_key *,
    const struct messages_search *, struct message_block *);

/* How many blocks there are, of all groups. */
enum err tbl_messages_count(struct txn *, uint64_t *n);

/* Write a block; one without messages is deleted. */
enum err tbl_messages_put(
    struct txn *, const struct group_key *, const struct message_block *);

#endif
