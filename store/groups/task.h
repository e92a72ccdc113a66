/*
 * task - what a client asks of a consumer group, and the outcome.
 *
 * The writer executes tasks in the transactions in which it appends, so all
 * nodes and processes see them in one order.  What a task changed is remembered
 * when its transaction is committed, whatever dies then.
 */
#ifndef STORE_GROUPS_TASK_H
#define STORE_GROUPS_TASK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "store/groups/delivery/ack.h"
#include "store/groups/delivery/consumers.h"
#include "store/groups/reposition.h"

struct append_batch;
struct identity;
struct page;

/* Other nodes know them by their numbers. */
enum task_kind {
	/* For managers. */
	TASK_CREATE,
	TASK_CHANGE,
	TASK_DELETE,
	TASK_REPLAY,  /* redeliver parked messages */
	TASK_DISCARD, /* forget them */
	TASK_REPLAY_ONE,
	TASK_DISCARD_ONE,
	TASK_PAUSE,
	TASK_RESUME,
	TASK_REPOSITION,

	/* For who may read the stream, or stands in the settings' acl. */
	TASK_FETCH,
	TASK_ACK,
	TASK_JOIN,
	TASK_LEAVE, /* counts as a try for the consumer's messages */
	TASK_EVICT, /* does not: the consumer is not to blame */

	/*
	 * For everybody: apply timeouts, and write a checkpoint that is due.
	 * It names only the stream of the group's parked messages.
	 */
	TASK_EXPIRE,

	TASK_RESTART /* for managers */
};

#define TASK_MAX_MESSAGES CONSUMER_BATCH     /* to fetch at a time */
#define TASK_MAX_IDS      4096               /* to ack at a time */
#define TASK_MAX_ACKS     (3 * TASK_MAX_IDS) /* of a connected consumer */
#define TASK_MAX_MS       INT32_MAX
#define TASK_CHANNELS     64

/* Whether it needs the right to manage groups, not that to consume. */
bool task_is_management(enum task_kind);

struct task {
	enum task_kind kind;
	struct slice stream, name; /* of the group */
	const struct identity *who;

	/* TASK_CREATE, TASK_CHANGE */
	struct group_settings settings;
	unsigned int named; /* as in struct group_json */
	bool removes_acl;   /* else the acl stays if the settings have none */
	bool has_progress;  /* the start is where it stood in another store */

	/* TASK_FETCH.  A consumer may have named GROUP_AS_KURRENTDB. */
	size_t n;          /* messages at most */
	struct page *page; /* gets them, in the order of delivery */
	bool keeps_order;  /* it may get several of one pinned stream */
	int64_t skip_from, skip_to;    /* see store/process/consume.h */
	struct task_consumer consumer; /* also to join and to leave */

	/* TASK_ACK: the same action for all ids. */
	enum ack_action action;
	const struct guid *ids;
	size_t nids;
	int64_t after_ms;
	struct slice reason;

	struct reposition to;
	int64_t stay; /* TASK_REPLAY, TASK_DISCARD: 1 more than the number of
			 the first parked event that stays; 0: none does */
	struct task *next; /* of the same request; NULL: none */

	/*
	 * The outcome.  ERR_NO_EVENT: there is no such group.  ERR_TAKEN: there
	 * is one already.  ERR_DENIED.  ERR_BEHIND: an index is not complete.
	 * ERR_INVALID: it cannot be called so; TASK_CHANGE: it has another
	 * filter, which stays.  ERR_GROUP_SETTINGS: its start, or the place to
	 * go to, is beyond the end.  ERR_GROUP_FULL.  ERR_UNAVAILABLE: the
	 * store has no groups yet.  TASK_REPLAY_ONE, TASK_DISCARD_ONE:
	 * ERR_TAKEN: no message of that number is parked.  ERR_INVALID: see
	 * removed_add().
	 */
	enum err outcome;
	struct guid missing;
	size_t known;    /* ids that matched a message */
	int64_t wait_ms; /* TASK_FETCH: until time alone may bring a message;
			    INT64_MAX: for ever */
	/*
	 * TASK_REPLAY: the number behind the last event to replay, or 0 at
	 * first.  Given for TASK_REPLAY_ONE, TASK_DISCARD_ONE: that of the one.
	 */
	int64_t parked;
	/*
	 * TASK_REPLAY: there are more, so ask again.  TASK_FETCH: there may be;
	 * if there was none, behind much that the group's filter leaves out.
	 */
	bool has_more;
	bool is_repeat; /* with ERR_TAKEN: the group is as TASK_CREATE makes it
			 */
	uint64_t acked; /* by another node: its role_acked() afterwards */

	/* For the writer. */
	bool may_be_lost; /* it need not wait for the disk: see acknowledge.h */
	bool wakes;       /* others may find messages now, or parked ones */
	bool wrote_checkpoint;
	uint64_t woken; /* a bit for each of the channels */
	unsigned char channels[TASK_CHANNELS][8];
	char parked_name[STREAM_MAX_NAME], checkpoint_name[STREAM_MAX_NAME];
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
 * The name that a connected consumer watches (see wakeup.h) for what concerns
 * it alone.  Borrowed from the task.
 */
struct slice task_channel(struct task *, uint32_t slot);

/* After a task: visit the streams that it wrote to, and channels to wake. */
void task_each_woken(
    struct task *, void (*each)(void *arg, struct slice name), void *arg);

/*
 * Execute a task in a transaction that has the write lock, see rows.h.  It
 * may be repeated.  Returns as append_apply() does.
 *
 * A TASK_ACK can also be a dry run, which writes nothing: its outcome is
 * ERR_TAKEN if a message has been acknowledged before, or never was delivered;
 * missing tells which.  So can a TASK_REPOSITION.
 */
enum err task_apply(struct task *, struct append_batch *, bool is_dry_run);

#endif
