/*
 * task - what somebody asks of a subscription, and what came of it.
 *
 * The writer carries tasks out in the transactions in which it appends, so all
 * nodes and processes see them in one order.  What a task changed is remembered
 * when its transaction is committed, whatever dies then.
 */
#ifndef STORE_SUBSCRIPTIONS_TASK_H
#define STORE_SUBSCRIPTIONS_TASK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "store/base/err.h"
#include "store/base/guid.h"
#include "store/base/slice.h"
#include "store/events/name.h"
#include "store/settings/subscription_settings.h"

struct append_batch;
struct identity;
struct page;

enum task_kind {
	/* For who may write $settings. */
	TASK_MAKE,
	TASK_CHANGE,
	TASK_DELETE,
	TASK_REPLAY, /* hand parked messages out again */

	/* For who may read the stream, or stands in the settings' acl. */
	TASK_TAKE,
	TASK_ANSWER,

	/*
	 * For everybody: see to messages that are out for too long, before
	 * somebody reads the stream of the parked ones, which is all that is
	 * named.
	 */
	TASK_SETTLE,

	/* Numbers stay, for other nodes: what came later, for managers again.
	 */
	TASK_DISCARD, /* forget parked messages */
	TASK_REPLAY_ONE,
	TASK_DISCARD_ONE
};

enum task_answer {
	TASK_DONE,  /* it never comes again */
	TASK_RETRY, /* it comes again, up to a number of times */
	TASK_LATER, /* it comes again when after_ms have passed */
	TASK_PARK,  /* it is kept aside */
	TASK_LEAVE  /* its consumer has gone: it comes again, which is no retry,
		       if it is out since the task that was answered with due */
};

#define TASK_MOST_MESSAGES 100  /* to take at a time */
#define TASK_MOST_IDS      4096 /* to answer for at a time */
#define TASK_MOST_MS       INT32_MAX

/* Whether it needs the right to manage groups, not that to consume. */
bool task_is_management(enum task_kind);

struct task {
	enum task_kind kind;
	struct slice stream, name; /* of the subscription; TASK_SETTLE: of its
				      parked messages, and none */
	const struct identity *who;

	struct subscription_settings settings; /* TASK_MAKE, TASK_CHANGE */
	bool removes_acl;  /* TASK_CHANGE: else the acl stays if the settings
			      have none */
	size_t n;          /* TASK_TAKE: messages at most */
	struct page *page; /* TASK_TAKE: gets them, in the order of delivery */
	int64_t passed_from, passed_to; /* TASK_TAKE: see seeking.h */
	size_t sharers, held; /* TASK_TAKE, by turns: consumers that share what
				 there is, and messages that this one has; not
				 told to other nodes */
	bool wants_more; /* TASK_TAKE: due, mark, and the messages' retries,
			    which another node does not tell otherwise */
	enum task_answer answer; /* TASK_ANSWER, for all of these: */
	const struct guid *ids;
	size_t nids;
	int64_t after_ms;
	int64_t stay; /* TASK_REPLAY, TASK_DISCARD: 1 more than the number of
			 the first parked event that stays; 0: none does */
	struct task *next; /* of the same request; NULL: none */

	/*
	 * What came of it.  ERR_NO_EVENT: there is no such subscription.
	 * ERR_TAKEN: there is one already.  ERR_DENIED.  ERR_BEHIND: an index
	 * is not complete.  ERR_INVALID: it cannot be called so; TASK_CHANGE:
	 * it has another filter, which stays.
	 * ERR_UNAVAILABLE: the store has no subscriptions yet.
	 * TASK_REPLAY_ONE, TASK_DISCARD_ONE: ERR_TAKEN: no message of that
	 * number is parked.  ERR_INVALID: see removed_add().
	 */
	enum err outcome;
	struct guid missing;
	size_t known;    /* ids that messages were answered for by */
	int64_t next_ms; /* TASK_TAKE: when to look again at the latest, in ms
			    since 1970, if there was none */
	int64_t due;     /* TASK_TAKE: until when consumers have what was handed
			    out, in ms since 1970; INT64_MAX: for ever */
	uint16_t mark; /* TASK_TAKE: of the group, and hardly ever the same once
			  that was changed, or made anew */
	int64_t parked; /* TASK_REPLAY: number behind the last event that is
			   to be replayed; 0 before the first time.  Given for
			   TASK_REPLAY_ONE, TASK_DISCARD_ONE: that of the one */
	bool goes_on;   /* TASK_REPLAY: there are more, so ask again;
			   TASK_TAKE: there may be, and if there was none,
			    behind much that the group's filter leaves out */
	bool wakes;     /* others may find messages now, or parked ones */

	uint64_t acked; /* by another node: its role_acked() afterwards */

	char parked_name[STREAM_MAX_NAME]; /* see task_parked_stream() */
};

/*
 * The stream of the group's parked messages, which a task may write to; who
 * waits for messages watches it as well.  Borrowed from the task.  Empty: no
 * group can be called so.
 */
struct slice task_parked_stream(struct task *);

/* Whether a stream may be one of parked messages. */
bool task_is_parked_stream(struct slice stream);

/*
 * Carry a task out in a transaction that has the counters' lock, see rows.h.
 * It may be repeated.  Returns as append_apply() does.
 *
 * A TASK_ANSWER can also be judged alone, and nothing be written: its outcome
 * is ERR_TAKEN if a message has been answered for before, or never was handed
 * out; missing tells which.
 */
enum err task_apply(struct task *, struct append_batch *, bool is_only_judged);

#endif
