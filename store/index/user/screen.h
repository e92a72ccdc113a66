/*
 * screen - which events the functions of a user-defined index may see.
 *
 * An index reads with rights of its own (store/access/own_rights.h).  No
 * function sees an event that those do not cover, so neither the index nor its
 * counts depend on such an event's values.  With $admins, nothing is looked up.
 *
 * An index that has lost a right waits in front of the stream's next event.
 * That is not stored: it goes on once the stream is open again.
 */
#ifndef STORE_INDEX_USER_SCREEN_H
#define STORE_INDEX_USER_SCREEN_H

#include "store/index/user/record.h"
#include "store/index/user/registry.h"

#define INDEX_SCREEN_STREAMS 128

enum index_verdict {
	INDEX_SEES,
	INDEX_OMITS,       /* no index has it, or it was deleted before */
	INDEX_CANNOT_READ, /* it never could: the event is counted */
	INDEX_HAS_LOST_RIGHT
};

/* It starts as all zero but for tx, and lasts no longer than that. */
struct index_screen {
	struct txn *tx;

	/* Private. */
	struct screened_stream {
		uint64_t index, id;
		enum own_right right;
		int64_t first, oldest; /* as in struct stream */
	} streams[INDEX_SCREEN_STREAMS];
};

/*
 * Judge what index_record_scan() has found.  It may be read anew, so borrow
 * from it only afterwards.  Fails as own_rights_judge() and that scan.
 */
enum err index_screen_judge(struct index_screen *, const struct user_index *,
    struct scanned_event *, enum index_verdict *);

/* Whether an index has lost a right, and waits for it.  Fails likewise. */
enum err index_screen_is_waiting(
    struct txn *, struct user_index_state *, const struct user_index *, bool *);

/*
 * Whether somebody may know what an index has made of all that it reads: they
 * have each of its roles, or may read $all.  ERR_DENIED: neither.  Else as
 * access_lookup().
 */
enum err index_screen_check_covered(
    struct txn *, const struct user_index *, const struct identity *);

#endif
