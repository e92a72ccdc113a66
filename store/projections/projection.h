/*
 * projection - what somebody has the server compute from events, as it is kept.
 *
 * The projector, a separate process, computes it.  The store has its
 * definition, which the server writes, and its progress, which the projector
 * writes.
 *
 * $projection-<name>: the newest event is the definition, a JSON object:
 *
 *   mode       "Continuous", "OneTime" or "Transient"
 *   query      its JavaScript
 *   dialect    by which rules that runs: "kurrentdb", "eventstore4" or "auto";
 *              without the member, "eventstore4"
 *   sourceFault
 *              why the query cannot be run, if so
 *   engineVersion
 *              2, or missing: see projection_engine_version()
 *   computesAs 1: it has version 2's streams, but version 1's rules and results
 *   properties an object that the client gave with this version's query
 *   enabled    whether it is to run
 *   aborted    true: it was disabled by an abort
 *   changes    how often it has been changed; 0 if missing
 *   version    the change with which it was last started; likewise
 *   epoch      the change that last reset it; -1 if missing
 *   config     an object, see docs/projections.md
 *   definition what it reads, as its source says
 *   earlierSources
 *              the same for sources that it had before in this run
 *   run        a GUID, another after each reset: what is computed is in
 *              streams that are named for it (progress.h)
 *   former     runs before, whose streams are to be removed
 *   first      the run that it was made with; earlier ones in former belonged
 *              to a projection of the same name that was deleted
 *   rights, rightsSince, earlierRights
 *              see fcgi/service/projections/rights.h
 *   maker      its owner: see projection_owner.h
 *   login      the owner's, for people
 *   runAs      the same for nodes of version 0.2: "login; group, group"
 *   deleted    true: it was deleted, and its streams are to be removed
 *   deleteEmitted
 *              who asked to remove the streams that it made, too; as maker
 *   brought    the number of the last version that rillctl migrate wrote; while
 *              that is the newest, rill-projector leaves the projection alone
 *   wasStopped true: it was disabled on the server that it was migrated from
 *   moved      where it resumes that server's work, see migrated.h
 *
 * One that was migrated has null for its definition until it is enabled.  Nor
 * has one a definition whose query has never been fit to run.
 *
 * $projections-<name> gets a copy of each version, unless the projection is
 * transient, with the reference's names for its members, and the properties as
 * metadata.  It outlives the projection, and determines who may read its
 * results.
 */
#ifndef STORE_PROJECTIONS_PROJECTION_H
#define STORE_PROJECTIONS_PROJECTION_H

#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"
#include "store/events/name.h"

struct json_t; /* jansson's */
struct store;

#define PROJECTION_MAX_NAME 200 /* bytes */
#define PROJECTION_STREAM   NAME_OF_PROJECTIONS
#define PROJECTED_STREAM    NAME_OF_STATES /* and a run, see progress.h */
#define PROJECTION_OUTPUT   NAME_OF_OUTPUT /* a name, and what it is for */

#define PROJECTION_ENGINE_1 1
#define PROJECTION_ENGINE_2 2

struct projection {
	struct json_t *definition; /* an object; NULL: there is none */
	int64_t number;            /* of its event */
};

/* Whether a projection may be called so.  False: *why is a sentence. */
bool projection_name_check(struct slice name, const char **why);

/*
 * Read a definition; free it with projection_fini(), which may be done twice.
 * ERR_NO_STREAM: there is none.  ERR_CORRUPT: it is no object.  Else what
 * transaction_read() returns.
 */
enum err projection_read(
    struct store *, struct slice name, struct projection *);
void projection_fini(struct projection *);

/* What the text of a member says; empty if it is no text. */
struct slice projection_text(const struct json_t *object, const char *member);

/*
 * What a projection reads, with KurrentDB's names beside those that differ.
 * The caller drops it.  NULL: that is not known.
 */
struct json_t *projection_copy_sources(const struct json_t *definition);

/* Whether a member is true. */
bool projection_flag(const struct json_t *object, const char *member);

/* Release 0.5 kept it only for a migrated one, in "moved". */
int projection_engine_version(const struct json_t *definition);

/*
 * How far it is, see progress.h; the caller drops it.  NULL: it has not begun
 * since it was made or reset.  Else what transaction_read() returns, or
 * ERR_NO_MEMORY.
 */
enum err projection_progress(
    struct store *, const struct projection *, struct json_t **progress);

/*
 * Why it has stopped, borrowed from either; empty if it has not.  The fault of
 * a handler is forgotten when the projection is enabled again, or changed.
 */
struct slice projection_fault(
    const struct projection *, const struct json_t *progress);

/*
 * Write a new definition, where there is none; it stays the caller's.  The
 * audit record, unless it is empty, is written with any but a transient one.
 * ERR_TAKEN: there is one.  Else as submit_change().
 */
enum err projection_create(struct store *, struct slice name,
    struct json_t *definition, struct slice audit);

/*
 * Change a definition.  make works on a copy of what was read, without its
 * properties, and may be called again when somebody else was faster; what it
 * returns but for ERR_OK ends it.  ERR_BUSY: others change it all the time.
 * Else as projection_read() and submit_change().
 */
typedef enum err projection_change_f(struct json_t *definition, void *arg);
struct projection_edit {
	projection_change_f *make;
	void *arg;
	struct slice audit; /* as above */
};
enum err projection_change(
    struct store *, struct slice name, const struct projection_edit *);

/*
 * Write a definition that was read and changed, without a copy.  As
 * submit_change(); ERR_WRONG_VERSION: somebody else was faster.
 */
enum err projection_replace(
    struct store *, struct slice name, const struct projection *);

/* Call each with every projection, sorted by name.  As transaction_read(). */
typedef void projection_each_f(
    void *arg, struct slice name, const struct projection *);
enum err projection_list(struct store *, projection_each_f *each, void *arg);

/*
 * Call each with the partitions that have a state and whose names begin so, the
 * first 100 in their order.  Else what transaction_read() returns, or
 * ERR_NO_MEMORY.
 */
struct projection_names {
	const struct json_t *definition;
	struct slice prefix;
	void (*each)(void *arg, struct slice partition);
	void *arg;
};
enum err projection_partitions(struct store *, const struct projection_names *);

/* Call this before "definition" is replaced: the states keep what it read. */
void projection_save_sources(struct json_t *definition);

/* Start over: what was computed so far does not count any more. */
void projection_new_run(struct json_t *definition);

#endif
