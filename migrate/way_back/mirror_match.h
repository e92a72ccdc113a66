/*
 * mirror_match - whose the events of the peer's $all are.
 *
 * Failures are explained in the state.
 */
#ifndef MIGRATE_WAY_BACK_MIRROR_MATCH_H
#define MIGRATE_WAY_BACK_MIRROR_MATCH_H

#include <stdint.h>

#include "migrate/sources/grpc_read.h"
#include "migrate/way_back/mirror_state.h"

/* What an event of the peer is. */
enum sighting_kind {
	SIGHTING_FOREIGN,
	SIGHTING_OF_SERVER,
	SIGHTING_MADE, /* by the mirror, or one of Rill's that is gone here */
	SIGHTING_OURS
};

struct sighting {
	enum sighting_kind kind;
	uint64_t position; /* here, of SIGHTING_OURS */
	uint64_t base; /* a hash of the stream that it is in, or describes */
};

/* Keep the sighting by which the one after next is judged. */
void mirror_match_follow(
    struct sighting *previous, const struct sighting *next);

/* A page of the peer's $all, while it is matched. */
struct matching {
	const struct mirror_state *state;
	struct event_page page;
	struct sighting previous;   /* in: the last before it */
	struct sighting *sightings; /* one for each event */
	struct page *scratch;
};

/* Read a page, without retries.  The caller frees it.  As rpc_read_get(). */
enum err mirror_read_log(
    struct mirror_state *, struct rpc_read, struct event_page *);

/*
 * Read a page and match it; the caller ends that either way.  Also fails as
 * transaction_read().
 */
enum err mirror_match(
    struct mirror_state *, struct rpc_read, struct matching *);
void mirror_match_end(struct matching *);

/*
 * For a peer without gRPC: match its $all from a cursor of source.h to its end,
 * and move the cursor.  The events have no positions.
 */
typedef enum err mirror_sighting_f(
    void *arg, const struct migrate_event *, const struct sighting *);
struct mirror_scan {
	char *cursor;             /* of EVENT_PAGE_CURSOR bytes */
	struct sighting previous; /* the last before it */
	mirror_sighting_f *each;  /* its error ends the scan */
	void *arg;
};
enum err mirror_match_rest(struct mirror_state *, struct mirror_scan);

#endif
