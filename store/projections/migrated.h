/*
 * migrated - what a projection had computed on the KurrentDB that it came from.
 *
 * That server's streams are copied as they are, and read when they are needed,
 * here and in projector/migrated.  Their names begin with $projections-NAME-:
 *
 *   checkpoint            [state, result]; the metadata has the place in the
 *                         input, its "tag", and $v: "id:epoch:version:format"
 *   PARTITION-checkpoint  the same for a partition
 *   [PARTITION-]result    the results, which may be newer than the checkpoint
 *   order                 links to the input, if that is several streams
 *   [PARTITION-]state     the states of engine 2, whose checkpoint has only a
 *                         position
 *
 * The member "moved" of the definition is the migration's source:
 *
 *   name, id, epoch  which of these events are its own; id may be missing
 *   engine           2, or missing
 *   number           of the definition's event that was copied last
 *   changes          the definition's member of this name at that time
 *   sources          what it reads, as that server reported
 *   resultIsState    true: each change of a state was written as a result
 *   renumbered       true: positions and index numbers are not the same here
 *   translated       then, the "tag" here for the checkpoint with that "number"
 *   recomputes       true: that was impossible, and it starts over
 */
#ifndef STORE_PROJECTIONS_MIGRATED_H
#define STORE_PROJECTIONS_MIGRATED_H

#include <stdint.h>

#include "lib/buf.h"
#include "lib/err.h"
#include "lib/slice.h"

struct json_t;
struct store;

/* Borrowed.  NULL: it was not migrated, or has been reset here. */
struct json_t *migrated_source(const struct json_t *definition);

struct migrated_checkpoint {
	struct json_t *tag; /* with $c and $p, or $s; NULL: there is none */
	int64_t number;     /* of its event */
	int64_t format;     /* of $v */
};

/*
 * The caller drops the tag.  This function and those below take a source that
 * may be NULL, and return what transaction_read() does, or ERR_NO_MEMORY.
 */
enum err migrated_checkpoint(
    struct store *, const struct json_t *source, struct migrated_checkpoint *);

/* The checkpoint as a progress of progress.h, to be dropped; or NULL. */
enum err migrated_progress(
    struct store *, const struct json_t *source, struct json_t **progress);

/* Add the newest [state, result] that is known.  ERR_NO_STREAM: none is. */
enum err migrated_state(struct store *, const struct json_t *source,
    struct slice partition, struct buf *);

/* Fill an empty object with the first 100 partitions of a prefix, as keys. */
enum err migrated_partitions(struct store *, const struct json_t *source,
    struct slice prefix, struct json_t *names);

#endif
