/*
 * change - what is asked to be written, all of it or nothing.
 *
 * It is one task of a consumer group, or appends, beside which messages may be
 * acknowledged, or one append beside which events are erased.
 */
#ifndef STORE_GROUPS_CHANGE_H
#define STORE_GROUPS_CHANGE_H

#include <stdatomic.h>
#include <stdint.h>

#include "store/groups/task.h"
#include "store/write/append.h"

struct condition;
struct erasure;

struct change {
	struct append *appends;        /* to streams that differ; NULL: none */
	struct task *tasks;            /* beside appends each is a TASK_ACK */
	struct condition *condition;   /* of the appends' caller; or NULL */
	const struct erasure *erasure; /* beside one append alone; or NULL */
	/*
	 * Beside one append alone; or NULL.  If this is true when its turn
	 * comes, it is not tried, and its outcome is ERR_UNAVAILABLE.
	 */
	const atomic_bool *is_withdrawn;
};

/*
 * Execute it in a transaction.  Each append and task has its outcome then.
 * Returns as append_apply() does, and ERR_DISK_FULL if ordinary events would
 * take the disk's reserve, or any would not fit: see store/bdb/disk_space.h.
 */
enum err change_apply(const struct change *, struct append_batch *);

/*
 * Give all its parts the outcome ERR_READ_ONLY.  An append that is in doubt
 * stays so, with ERR_NOT_ACKED: its earlier try may have been written.
 */
void change_refuse(const struct change *);

/* Whether it only deletes, erases, sets metadata, or records a scavenge. */
bool change_frees_space(const struct change *);

/* What the records of its events take. */
size_t change_record_bytes(const struct change *);

/* The overall outcome: ERR_OK if all was written. */
enum err change_outcome(const struct change *);

/*
 * Call a function for each stream that was written to, or may have been, also
 * for who waits for messages: see task_each_woken().
 */
typedef void change_stream_f(void *arg, struct slice stream);
void change_each_stream(
    const struct change *, change_stream_f *each, void *arg);

#endif
