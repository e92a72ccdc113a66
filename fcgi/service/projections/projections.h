/*
 * projections - creating, changing, stopping and deleting projections.
 *
 * That is for members of $admins and $ops; of a transient projection, which
 * writes nothing, for everybody who has an account.  The built-in ones are
 * indexes, which a command cannot stop: it changes only their status.  Their
 * source says how events are indexed, and only $admins change it.
 *
 * Where these return false or NULL, the request has failed: with ERR_DENIED,
 * ERR_INVALID, ERR_NO_PROJECTION, ERR_PROJECTION_EXISTS, ERR_CONFLICT,
 * ERR_NO_PROJECTOR, or an error of the store.
 */
#ifndef FCGI_SERVICE_PROJECTIONS_PROJECTIONS_H
#define FCGI_SERVICE_PROJECTIONS_PROJECTIONS_H

#include <stdbool.h>

#include "lib/guid.h"
#include "lib/slice.h"

struct json_t; /* jansson's */
struct request;

#define PROJECTION_MAX_SOURCE (1 << 20) /* bytes */

enum projection_mode {
	PROJECTION_CONTINUOUS,
	PROJECTION_ONE_TIME,
	PROJECTION_TRANSIENT
};

/* The rules by which a source runs: see docs/projections.md. */
#define PROJECTION_KURRENTDB   "kurrentdb"
#define PROJECTION_EVENTSTORE4 "eventstore4"
#define PROJECTION_AUTO        "auto"

struct projection_source {
	struct slice text;
	const char *dialect; /* NULL: as before, or "auto" for a new one */
	bool is_implied; /* the dialect does not hold for an unchanged text */
	bool may_be_faulty; /* then it is stored, and the projection Faulted */
	struct slice properties; /* a JSON object, or empty */
};

struct projection_spec {
	enum projection_mode mode;
	struct slice name;
	struct projection_source source;
	int engine_version; /* see engine_version.h */
	bool computes_as_1; /* although that is 2 */
	bool is_enabled, emits;
	bool tracks_emitted; /* it records the streams that it creates */
};

bool projections_may_create(struct request *, enum projection_mode);

/*
 * The name of a new projection: the one asked for, or if that is empty a new
 * GUID in scratch.  A continuous one must be given a name.  Empty: the request
 * has failed.
 */
struct slice projections_name(struct request *, enum projection_mode,
    struct slice requested, char scratch[GUID_TEXT_LEN + 1]);

bool projections_create(struct request *, const struct projection_spec *);

/*
 * Check this before reading the source; the functions below check it
 * themselves.
 */
bool projections_may_change(struct request *, struct slice name);

/*
 * Replace the source, and unless emits is NULL set whether it may emit.  State
 * and position stay, so old events are not read again; but a projection that
 * has completed starts over, unless its dialect is "eventstore4".
 */
bool projections_set_source(struct request *, struct slice name,
    const struct projection_source *, const bool *emits);

/*
 * Change the settings that an object names; the others stay.  Those of rights.h
 * are taken out of it, and alone can be changed while the projection runs.
 */
bool projections_may_configure(struct request *, struct slice name);
bool projections_configure(
    struct request *, struct slice name, struct json_t *settings);

enum projection_command {
	PROJECTION_ENABLE,
	PROJECTION_DISABLE,
	PROJECTION_ABORT,
	PROJECTION_RESET,
	PROJECTION_COMMANDS /* none of these: it is refused */
};
bool projections_command(
    struct request *, struct slice name, enum projection_command);

/*
 * Have all that are enabled start again from where they are, faulted ones
 * too.  The caller checks the right.
 */
bool projections_restart(struct request *);

/*
 * Mark it deleted.  rill-projector then removes its output, and last the
 * definition.
 */
bool projections_delete(struct request *, struct slice name, bool with_emitted);

/*
 * Ask rill-projector; the request is released.  Returns the wanted member of
 * the response, which the caller releases.
 */
struct json_t *projections_ask(
    struct request *, struct json_t *request, const char *wanted);

#endif
