/*
 * projections - making, changing, stopping and deleting projections.
 *
 * That is for members of $admins; of a transient projection, which writes
 * nothing, for everybody who has an account.  The server's own always run, and
 * nobody changes them.
 *
 * Where these return false or NULL, the reply says why.
 */
#ifndef FCGI_SERVICE_PROJECTIONS_H
#define FCGI_SERVICE_PROJECTIONS_H

#include <stdbool.h>

#include "store/base/guid.h"
#include "store/base/slice.h"

struct json_t; /* jansson's */
struct request;

#define PROJECTION_MAX_SOURCE (1 << 20) /* bytes */

enum projection_mode {
	PROJECTION_CONTINUOUS,
	PROJECTION_ONE_TIME,
	PROJECTION_TRANSIENT
};

struct projection_wanted {
	enum projection_mode mode;
	struct slice name;
	struct slice source;
	bool is_enabled, emits;
	bool tracks_emitted; /* the streams that it makes */
};

bool projections_may_make(struct request *, enum projection_mode);

/*
 * A name for a new one: that which is asked for, or, if it is empty, a new GUID
 * in room.  A continuous one must have a name.  Empty: it cannot be called so.
 */
struct slice projections_name(struct request *, enum projection_mode,
    struct slice asked, char room[GUID_TEXT_LEN + 1]);

bool projections_make(struct request *, const struct projection_wanted *);

/* Ask this before the body is read; the functions below do by themselves. */
bool projections_may_change(struct request *, struct slice name);

/*
 * Give it another source, and let it write events or not, if emits is not NULL.
 * State and position stay: old events are not read again.
 */
bool projections_set_source(struct request *, struct slice name,
    struct slice source, const bool *emits);

/* Give it other settings, an object; what that does not name stays. */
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

/* rill-projector removes what it wrote, then the definition. */
bool projections_delete(struct request *, struct slice name, bool with_emitted);

/*
 * Ask rill-projector, which drops the question.  Returns the member that is
 * wanted of its answer, for the caller to drop.
 */
struct json_t *projections_ask(
    struct request *, struct json_t *question, const char *wanted);

#endif
