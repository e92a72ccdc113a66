/*
 * projection_status - how projections are, and what they computed.
 *
 * Those that people write are run by rill-projector; what is told of them here
 * stands in the store, so every node can tell it.  The server's own always run:
 * what they wrote for the reference are indexes here.
 */
#ifndef FCGI_SERVICE_PROJECTION_STATUS_H
#define FCGI_SERVICE_PROJECTION_STATUS_H

#include <stdbool.h>
#include <stdint.h>

#include "store/base/err.h"
#include "store/base/slice.h"

struct buf;
struct projected_query;
struct projection;
struct request;

/* Whether the server's own have one of this name. */
bool projection_is_own(struct slice name);

/* How one is. */
struct projection_standing {
	struct slice name;
	struct slice base; /* what its links begin with */
	int version;
	struct slice mode, status;
	struct slice reason;   /* why it does not run */
	struct slice position; /* for people; empty: it has not begun */
	double progress;       /* percent; -1: it has not begun */
	int64_t handled;       /* events */
	int64_t refused;       /* writes */
};

struct projection_telling {
	void (*tell)(void *arg, const struct projection_standing *);
	void *arg;
};

enum projections_kind {
	PROJECTIONS_ANY,
	PROJECTIONS_LASTING, /* all but transient ones */
	PROJECTIONS_CONTINUOUS,
	PROJECTIONS_ONE_TIME,
	PROJECTIONS_TRANSIENT
};

/*
 * Tell how each projection of a list is, or the one of this name, if whoever
 * asks may see it.  ERR_NO_STREAM: there is none.  Else what the store returns.
 */
enum err projections_each(
    struct request *, enum projections_kind, const struct projection_telling *);
enum err projection_tell(
    struct request *, struct slice name, const struct projection_telling *);

/*
 * Add what one has computed, as projected_state() does; the query's run is
 * filled in.  Fails as projection_tell().
 */
enum err projection_computed(struct request *, struct slice name,
    struct projected_query *, struct buf *json);

/* Answer GET of /projections/<word>: those that whoever asks may see. */
void projections_list(struct request *);

/* Answer GET of /projection/<name>, or of a part of it: /state, /query, ... */
void projection_show(struct request *);

/*
 * Whether it was stopped by a fault.  False: the reply says why nobody knows.
 */
bool projection_find_fault(
    struct request *, const struct projection *, bool *has);

/* The headers of an answer in JSON, which no cache may keep. */
void projection_begin_answer(struct request *);

/* Answer what an error means that the store returned for one. */
void projection_refuse(struct request *, enum err);

#endif
