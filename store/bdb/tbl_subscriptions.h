/*
 * tbl_subscriptions - what is known of each consumer group, and of its
 * messages.
 *
 *   key     1 | stream :: name
 *   value   next 8 | look 8 | delivered 8 | answered 8 | out 4 | waiting 4 |
 *           start 8 | changes 2 | made 6 | length of the stream's name v |
 * settings
 *
 *   key     2 | stream :: name | NUL | place / 32 v
 *   value   for each message: place % 32 and state 1 | retries v | due v |
 *           source v | event id 16
 *
 * Groups that have a filter have rows of the same kinds, with a 0 in front of
 * their keys, where versions that know no filters do not look.
 *
 * with v as varint.h says.  A place is a number of the stream or index, or a
 * position in $all.  Rows of the second kind have the messages that were
 * handed out, or passed over, and that nobody has answered for.  All others
 * below next are done.  So a request changes two or three rows, however many
 * messages it is about, and what is done takes no room.
 *
 * The table came after layout 2: see tbl_mark.h.
 */
#ifndef STORE_BDB_TBL_SUBSCRIPTIONS_H
#define STORE_BDB_TBL_SUBSCRIPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "store/base/guid.h"
#include "store/base/varint.h"
#include "store/bdb/txn.h"
#include "store/events/name.h"
#include "store/settings/subscription_settings.h"

#define MESSAGE_BLOCK       32 /* places */
#define MESSAGE_BLOCK_BYTES (MESSAGE_BLOCK * (1 + 3 * VARINT_MOST + 16))

/*
 * Which subscription: the two names with :: between them.  The stream of its
 * parked messages has a longer name, see parked.h.
 */
#define SUBSCRIPTION_KEY_MOST (STREAM_MAX_NAME - 32)
struct subscription_key {
	char raw[SUBSCRIPTION_KEY_MOST];
	size_t n;
	size_t stream_len; /* 0: not known yet */
	bool is_filtered;  /* its settings have a filter */
};

/* False: the names are too long together, or one of them is empty. */
bool subscription_key_make(
    struct subscription_key *, struct slice stream, struct slice name);
struct slice subscription_key_stream(const struct subscription_key *);
struct slice subscription_key_name(const struct subscription_key *);

/*
 * Below it, look is no time: messages can be had now, and those that were never
 * handed out are looked at from the block of this number on.
 */
#define SUBSCRIPTION_LOOK_IS_TIME 1000000000000

struct subscription {
	int64_t next;       /* the place to read on from */
	int64_t look;       /* ms since 1970: no message can be had sooner */
	uint64_t delivered; /* messages, each time */
	uint64_t answered;
	uint32_t out, waiting; /* messages in blocks */
	int64_t start;         /* the first place that it wants */
	int64_t made;          /* ms since 1970 */
	uint16_t changes;      /* of its settings */
	struct subscription_settings settings;
};

/* Hardly ever the same once it was changed, or made anew. */
static inline uint16_t
subscription_mark(const struct subscription *s)
{
	return (uint16_t)((uint64_t)s->made * 40503 + s->changes);
}

enum message_state { MESSAGE_OUT, MESSAGE_WAITS };

struct message {
	int64_t place;
	enum message_state state;
	uint32_t retries;
	int64_t due; /* ms since 1970: out until then, or waits until then */
	uint64_t source; /* stands for the stream that its event is of */
	struct guid id;
};

struct message_block {
	uint64_t number;
	unsigned int n; /* by place, ascending */
	struct message messages[MESSAGE_BLOCK];
};

/*
 * Read a subscription, and lock it; the key gets its stream_len if it has none,
 * and whether it is filtered.
 * ERR_NO_EVENT: there is none.  ERR_TAKEN: there is one whose names are divided
 * in another way.  ERR_UNAVAILABLE: the table is not there yet.  ERR_CORRUPT.
 */
enum err tbl_subscriptions_get(
    struct txn *, struct subscription_key *, struct subscription *);
enum err tbl_subscriptions_put(
    struct txn *, const struct subscription_key *, const struct subscription *);
enum err tbl_subscriptions_delete(
    struct txn *, const struct subscription_key *);

/*
 * The next one whose key stands behind *k and begins with prefix, in the order
 * of keys, those with a filter last; k all zero: the first.  ERR_NO_EVENT:
 * there is none.
 *
 * No cursor stays open in between.  Outside of a transaction each cursor locks
 * by itself, and who held one while he read another could wait for a writer who
 * waits for the first: the library does not see that as a deadlock.
 */
enum err tbl_subscriptions_next(struct txn *, struct slice prefix,
    struct subscription_key *k, struct subscription *);

/* The first block from this number on.  ERR_NO_EVENT: there is none. */
enum err tbl_messages_next(struct txn *, const struct subscription_key *,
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
enum err tbl_messages_find(struct txn *, const struct subscription_key *,
    const struct messages_search *, struct message_block *);

/* How many blocks there are, of all subscriptions. */
enum err tbl_messages_count(struct txn *, uint64_t *n);

/* Write a block; one without messages is deleted. */
enum err tbl_messages_put(struct txn *, const struct subscription_key *,
    const struct message_block *);

#endif
