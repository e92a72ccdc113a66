/*
 * mirror_queue - appends that wait to be sent, and what their failures teach.
 */
#ifndef MIGRATE_WAY_BACK_MIRROR_QUEUE_H
#define MIGRATE_WAY_BACK_MIRROR_QUEUE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "migrate/way_back/mirror_state.h"

#define MIRROR_QUEUE_EVENTS 4096

struct mirror_queue {
	struct mirror_state *state;
	struct page *texts; /* for events that are rewritten, until a flush */
	struct buf draft;   /* of such a text */
	uint64_t commit;    /* the peer's position of the last append */
	struct json_t *renumbered; /* such streams, as keys */

	/* Private. */
	struct event events[MIRROR_QUEUE_EVENTS];
	struct peer_append appends[MIRROR_QUEUE_EVENTS];
	size_t nevents, nappends;
	size_t bytes, max_bytes; /* of the last append; of any with several */
	uint64_t singles_end;    /* below it each event goes alone */
	struct buf conflicts, refusals; /* the positions of such appends */
};

/* The caller frees it. */
struct mirror_queue *mirror_queue_new(struct mirror_state *);
void mirror_queue_free(struct mirror_queue **);

/*
 * Add an event, whose number is the one that it is to have there.  All that it
 * and the name point to must stay until a flush, which this may cause.
 */
enum err mirror_queue_add(
    struct mirror_queue *, struct slice stream, const struct event *);

/* Send all; the queue is then empty either way.  Fails as mirror_send(). */
enum err mirror_queue_flush(struct mirror_queue *);
void mirror_queue_discard(struct mirror_queue *);

/* Flush if an append to this stream or its metadata waits. */
enum err mirror_queue_settle(struct mirror_queue *, struct slice base);

/* Whether the event at this position has met a wrong version; a refusal. */
bool mirror_queue_had_conflict(const struct mirror_queue *, uint64_t position);
bool mirror_queue_had_refusal(const struct mirror_queue *, uint64_t position);

#endif
