/*
 * handling - a subscription while a task is carried out.
 */
#ifndef STORE_SUBSCRIPTIONS_HANDLING_H
#define STORE_SUBSCRIPTIONS_HANDLING_H

#include <stdbool.h>
#include <stdint.h>

#include "store/bdb/tbl_subscriptions.h"
#include "store/events/filter.h"
#include "store/subscriptions/origin.h"
#include "store/subscriptions/task.h"

struct append_batch;
struct page;

struct handling {
	struct task *task;
	struct append_batch *batch;
	struct txn *tx;
	int64_t now; /* ms since 1970 */
	struct subscription_key key;
	struct subscription sub;
	struct origin origin; /* open, but for TASK_DELETE */
	struct filter filter; /* of the settings; the origin has it */
	bool is_only_judged;  /* nothing may be written */
};

/*
 * Open the group's source, as its settings say, for who asks: see origin.h.
 * stream is its name, which entries get, and must stay as long as their page.
 */
enum err handling_open(struct handling *, struct slice stream,
    const struct identity *who, bool is_free);

/* To be called at the end, whatever came of opening it. */
void handling_close(struct handling *);

/* Whether a message that is out has been so for too long. */
bool handling_is_late(const struct handling *, const struct message *);

/*
 * Give a message back after a refusal, or because nobody answered: it waits, or
 * is parked if that was once too often; *stays says which.  The caller writes
 * its block.
 */
enum err handling_give_back(struct handling *, struct message *, bool *stays);

/* Add a message to its block.  ERR_TAKEN: there is one at its place. */
enum err handling_add(struct handling *, const struct message *);

/*
 * The same for the one at a place, which waits from now on, unless its event
 * has gone.  The page is for that.
 */
enum err handling_bring_back(struct handling *, int64_t place, struct page *);

#endif
