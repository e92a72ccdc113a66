/*
 * group - a consumer group that is open while a task is executed.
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

struct open_group {
	struct task *task;
	struct append_batch *batch;
	struct txn *tx;
	int64_t now; /* ms since 1970 */
	struct group_key key;
	struct group_record rec;
	struct group_feed feed; /* open, except to delete or restart */
	struct filter filter;   /* of the settings; the feed has it */
	bool keeps_links;       /* for the feed, when it is opened */
	bool is_dry_run;        /* nothing may be written */
	bool is_changed;        /* rec and list are to be written */

	struct consumer_list list;
	struct pins pins;
	bool has_new_pins;
	struct consumer_slot *slot;      /* of the task's consumer; or NULL */
	struct consumer_record consumer; /* if it has one */
};

/*
 * Open the group's feed, as its settings say, for the caller: see feed.h.
 * stream is its name, which entries get, and must stay as long as their page.
 */
enum err group_open(struct open_group *, struct slice stream,
    const struct identity *who, bool is_free);

/* Read the consumer list and the pins; write whatever has changed. */
enum err group_load(struct open_group *);
enum err group_save(struct open_group *);

/* To be called at the end, even if opening or loading failed. */
void group_close(struct open_group *);

/* NULL: the assignee is not a connected consumer. */
struct consumer_slot *group_slot(struct open_group *, uint32_t assignee);

/*
 * Have a consumer look for messages after the commit, unless it is the task's.
 */
void group_wake(struct open_group *, const struct consumer_slot *);

/* Something times out then: see store/groups/delivery/timeouts.h. */
void group_expire_at(struct open_group *, int64_t ms);

/* The next three change a message, whose block the caller writes. */

/* Take it from its assignee, and off all counts. */
void group_release(struct open_group *, struct message *);

/* The same for one that is done, or parked. */
void group_finish(struct open_group *, struct message *);

/* Have it wait until then.  That is no retry. */
void group_postpone(struct open_group *, struct message *, int64_t due);

/*
 * Visit the messages in order, and write those that change.  It may end once it
 * has met so many that are in flight or reserved.
 */
typedef enum err group_visit_f(
    struct open_group *, struct message *, bool *stays);
enum err group_visit(struct open_group *, group_visit_f *, uint64_t held);
uint64_t group_count_held(const struct open_group *);

/* Delete one of the group's streams, as the server. */
enum err group_delete_stream(struct open_group *, struct slice stream);

/* Add a message to its block.  ERR_TAKEN: there is one at its place. */
enum err group_add(struct open_group *, const struct message *);

/*
 * The same for the one at a place, which waits from now on, unless its event
 * has gone.  The page is for that.
 */
enum err group_requeue(struct open_group *, int64_t place, struct page *);

#endif
