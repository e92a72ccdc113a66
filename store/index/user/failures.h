/*
 * failures - the events on which the functions of a user-defined index fail.
 *
 * They have postings of their own, so they are counted once, on every member.
 * Those are kept under another id, which `rillctl verify` does not check:
 * release 0.5 has written none.
 */
#ifndef STORE_INDEX_USER_FAILURES_H
#define STORE_INDEX_USER_FAILURES_H

#include "store/index/user/postings.h"
#include "store/index/user/registry.h"

struct index_failures {
	uint64_t counts[INDEX_FAILURE_KINDS];
	/* The next three leave out INDEX_UNREADABLE. */
	uint64_t total;
	uint64_t last;   /* the position of the newest, if there are any */
	bool is_empty;   /* there are some, and the index has no event */
	bool is_waiting; /* for a right that it has lost */
};

/* The indexes, and the failures of each.  It starts as all zero. */
struct index_report {
	/* If set: total is 0 where index_screen_check_covered() denies it. */
	const struct identity *who;
	struct user_index_state state; /* the caller releases its indexes */
	struct index_failures of[USER_INDEXES_MAX];
};

/* A txn_body_f, which fails as user_index_state_read() does. */
enum err index_report_read(struct txn *, void *report);

/* A sentence that has no value of an event. */
#define INDEX_FAILURES_TEXT_SIZE 200
void index_failures_print(
    char text[INDEX_FAILURES_TEXT_SIZE], const struct index_failures *);

#define INDEX_WAITING_TEXT                                                \
	"It has lost the right to read a stream, or cannot tell because " \
	"the stream's earlier metadata was scavenged, and waits at that " \
	"stream's next event."

/* What the log has told of.  It starts as all zero. */
struct index_failure_log {
	size_t n;
	struct told_failures {
		uint64_t id, total;
		bool is_waiting;
	} told[USER_INDEXES_MAX];
};

/*
 * Log each index's first failures, and again whenever they have grown tenfold.
 * Also log when one begins to wait.  The errors of index_report_read().
 */
enum err index_failures_log(struct env *, struct index_failure_log *);

#endif
