/*
 * verdicts - what an event of one log says about its stream.
 *
 * Each of the peer's is looked up here.  What is then left over of this store's
 * log is judged by whether readers can see it.
 */
#ifndef MIGRATE_COMPARISON_VERDICTS_H
#define MIGRATE_COMPARISON_VERDICTS_H

#include <stdbool.h>
#include <stdint.h>

#include "migrate/comparison/scope.h"

struct all_row;
struct migrate_event;
struct page;

struct verdict {
	struct slice stream;
	struct difference difference;
	bool is_suspect;   /* only a check of the stream can tell */
	bool is_output;    /* see struct finding */
	bool changes_past; /* it records a scavenge, an erasure or the like */

	/* Of the peer's event. */
	uint64_t stream_id; /* here; 0: none */
	uint64_t end;       /* behind its counterpart; 0: there is none */
	bool is_first;      /* of its stream */

	/* Of an event here: its stream belongs to a store that is in use. */
	bool is_own;
};

/*
 * Both may reset the page, and return the errors of txn.h.  The verdict borrows
 * the name of the stream; for a leftover, the caller sets it.  The peer's event
 * may be omitted.
 */
enum err verdict_on_theirs(struct txn *, const struct scope *,
    const struct migrate_event *, struct page *, struct verdict *);
enum err verdict_on_leftover(struct txn *, const struct scope *,
    const struct all_row *, struct page *, struct verdict *);

/* Whether a stream can be read on both sides, and compared. */
bool verdict_can_check(const struct scope *, struct slice stream);

/* Enter it into the findings. */
void verdict_record(struct scope *, const struct verdict *);

#endif
