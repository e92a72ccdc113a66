/*
 * group - a subscription while a task is carried out.
 */
#ifndef STORE_GROUPS_GROUP_H
#define STORE_GROUPS_GROUP_H

#include <stdbool.h>
#include <stdint.h>

#include "store/bdb/tables/messages.h"
#include "store/events/filter.h"
#include "store/groups/feed.h"
#include "store/groups/task.h"

struct append_batch;
struct event;
struct page;

struct handling {
	struct task *task;
	struct append_batch *batch;
	struct txn *tx;
	int64_t now; /* ms since 1970 */
	struct subscription_key key;
	struct subscription sub;
	struct origin origin; /* open, except to delete or restart */
	struct filter filter; /* of the settings; the origin has it */
	bool keeps_links;     /* for the origin, when it is opened */
	bool is_only_judged;  /* nothing may be written */
	bool is_changed;      /* sub and roster are to be written */

	struct roster roster;
	struct pins pins;
	bool has_new_pins;
	struct seat *seat; /* of the task's consumer; NULL: it has none */
	struct consumer_record consumer; /* if it has one */
};

/*
 * Open the group's source, as its settings say, for who asks: see feed.h.
 * stream is its name, which entries get, and must stay as long as their page.
 */
enum err handling_open(struct handling *, struct slice stream,
    const struct identity *who, bool is_free);

/* Read the roster and the pins; write whatever has changed. */
enum err handling_load(struct handling *);
enum err handling_save(struct handling *);

/* To be called at the end, whatever came of opening and loading it. */
void handling_close(struct handling *);

/* NULL: the holder is no connected consumer. */
struct seat *handling_seat(struct handling *, uint32_t holder);

/*
 * Have a consumer look for messages after the commit, unless it is the task's.
 */
void handling_wake(struct handling *, const struct seat *);

/* Something times out then: see store/groups/delivery/timeouts.h. */
void handling_expire_at(struct handling *, int64_t ms);

/* The next four change a message, whose block the caller writes. */

/* Take it from its holder, and off all counts. */
void handling_release(struct handling *, struct message *);

/* The same for one that is done, or parked. */
void handling_finish(struct handling *, struct message *);

/* Have it wait until then.  That is no retry. */
void handling_postpone(struct handling *, struct message *, int64_t due);

/*
 * A try has failed: it waits for the group's back-off, or is parked if that was
 * the last; *stays says which.
 */
enum err handling_give_back(struct handling *, struct message *, bool *stays);

/*
 * Visit the messages in order, and write those that change.  It may end once it
 * has met so many that are in flight or reserved.
 */
typedef enum err handling_visit_f(
    struct handling *, struct message *, bool *stays);
enum err handling_visit(struct handling *, handling_visit_f *, uint64_t held);
uint64_t handling_count_held(const struct handling *);

/*
 * Write to one of the group's streams, as the server.  *outcome: see append.h.
 */
enum err handling_append(struct handling *, struct slice stream,
    const struct event *, enum err *outcome);
enum err handling_delete_stream(struct handling *, struct slice stream);

/* Add a message to its block.  ERR_TAKEN: there is one at its place. */
enum err handling_add(struct handling *, const struct message *);

/*
 * The same for the one at a place, which waits from now on, unless its event
 * has gone.  The page is for that.
 */
enum err handling_bring_back(struct handling *, int64_t place, struct page *);

#endif
