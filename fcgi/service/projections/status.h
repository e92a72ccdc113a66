/*
 * status - the status of projections, and what they have computed.
 *
 * rill-projector runs the users' projections and records their progress in the
 * store, so any node can report it.  The output of the built-in ones is Rill's
 * indexes.
 */
#ifndef FCGI_SERVICE_PROJECTIONS_STATUS_H
#define FCGI_SERVICE_PROJECTIONS_STATUS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"
#include "store/projections/projection.h"

struct buf;
struct progress_query;
struct request;

/* Whether a built-in projection has this name. */
bool projection_is_builtin(struct slice name);

/* The status of a projection. */
struct projection_status {
	struct slice name;
	bool is_builtin;
	int64_t version, epoch;
	struct slice mode, status;
	struct slice reason;        /* why it does not run */
	struct slice result_stream; /* empty: its source names none */
	struct slice position;      /* for people; empty: it has not begun */
	double progress;            /* see store/projections/percent.h */
	int64_t handled;            /* events */
	int64_t refused;            /* writes that earlier releases skipped */
	int64_t buffered; /* events that were read and wait to be handled */
	struct json_t *rights; /* an array of roles; NULL: not shown */
	int64_t unreadable; /* events skipped for lack of them; 0: not shown */

	/* Since it was last started. */
	int64_t handled_since; /* events */
	int64_t busy_ms;       /* that handling them took */
	int64_t cached;        /* partitions whose states are in memory */
	int64_t state_size; /* characters of the largest that it last wrote */
};

struct projection_visitor {
	void (*visit)(void *arg, const struct projection_status *);
	void *arg;
};

/* A projection that the client may see. */
struct projection_view {
	struct slice name;
	bool is_builtin;
	struct projection projection;
};

/*
 * Look one up.  Call projection_fini() on its projection whatever the result.
 * ERR_NO_STREAM: there is none that the client may see.
 */
enum err projection_find(
    struct request *, struct slice name, struct projection_view *);

/* Pass its status to the callback.  Returns the store's error. */
enum err projection_status(struct request *, const struct projection_view *,
    const struct projection_visitor *);

enum projections_kind {
	PROJECTIONS_ANY,
	PROJECTIONS_LASTING, /* all but transient ones */
	PROJECTIONS_CONTINUOUS,
	PROJECTIONS_ONE_TIME,
	PROJECTIONS_TRANSIENT
};

/*
 * Pass the status of each projection of a kind, or of the named one, to the
 * callback, if the client may see it.  ERR_NO_STREAM: there is none of that
 * name.  Otherwise they return the store's error.
 */
enum err projections_each(
    struct request *, enum projections_kind, const struct projection_visitor *);
enum err projection_report(
    struct request *, struct slice name, const struct projection_visitor *);

/*
 * Append a projection's state or result, as progress_read_state() does; the
 * query's run is filled in here.  ERR_NEVER_RAN: no source of it could be run.
 * Else as projection_report().
 */
enum err projection_computed(struct request *, struct slice name,
    struct progress_query *, struct buf *json);

/* Whether it has stopped by itself.  False: the request has failed. */
struct projection_end {
	bool is_faulted, is_completed;
};
bool projection_find_end(
    struct request *, const struct projection *, struct projection_end *);

/* Fail with an error of the above, which may be ERR_NO_PROJECTION; false. */
bool projection_fail(struct request *, enum err, struct slice name);

/* A client has read more than its status: a transient one expires later. */
void projection_touch(const struct request *, const struct projection_view *);

#endif
