/*
 * stream - what a stream's metadata document asks of the server.
 *
 * The document is JSON in the newest event of the stream's metastream ("$$"
 * before its name).  The store reads it itself, since soft deletion and
 * re-creation rewrite it inside an append's transaction.
 */
#ifndef STORE_SETTINGS_STREAM_H
#define STORE_SETTINGS_STREAM_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/slice.h"
#include "lib/varint.h"
#include "store/events/event_record.h"

#define SETTINGS_SOFT_DELETED INT64_MAX /* as truncate_before */
#define SETTINGS_MAX_ACL      3000      /* bytes of the $acl member */
#define SETTINGS_MAX_SIZE     (5 * VARINT_MOST + SETTINGS_MAX_ACL)

struct json_fault;
struct json_value;

struct settings {
	int64_t max_count;       /* newest events that can be read; 0: all */
	int64_t max_age;         /* seconds; 0: no limit */
	int64_t truncate_before; /* the first number that can be read */
	int64_t cache_control;   /* seconds; 0: none */
	struct slice acl;        /* the $acl object's text; empty: none */
};

/*
 * Read a metadata event; one without data, or with EVENT_IGNORED, says nothing.
 * False: it cannot be used, since it is no JSON object or a member that is read
 * here has a value that it cannot have; *s is empty, and *fault says where in
 * the data, and why. A null, or a number that is too low to mean anything, such
 * as a $maxCount of 0, counts as not given.  acl points into the event.
 */
bool settings_read(
    struct settings *, const struct event *, struct json_fault *fault);

/*
 * The same, but a document with a fault sets nothing, as in KurrentDB.  False
 * only if it has an access list, or is no JSON and seems to have settings.
 */
bool settings_read_leniently(
    struct settings *, const struct event *, struct json_fault *fault);

/*
 * Whether no member of a document is a misspelt one that is read here; if one
 * is, *fault says where, and which was meant.  Names without $ are the user's
 * own, but for "acl" before what can only be an access list.
 */
bool settings_are_spelt(
    const struct json_value *document, struct json_fault *fault);

/* The same for $acl alone. */
bool settings_acl_is_spelt(
    const struct json_value *document, struct json_fault *fault);

bool settings_soft_deleted(const struct settings *);

/*
 * What a stream's settings show of it: the events from number first on that
 * were not created before oldest, in ticks.  A metastream shows its newest
 * event alone, whatever settings it has.
 */
struct settings_limits {
	int64_t first, oldest;
};
struct settings_limits settings_limits(
    const struct settings *, int64_t last, int64_t now);

/* Those of every metastream. */
extern const struct settings settings_of_metastream;

/*
 * Write document with its $tb replaced, compact, its other members byte for
 * byte; a document that is no JSON object counts as empty.  A store may hold
 * members that settings_read() refuses: those are left out, so that what is
 * written can be read.
 */
void settings_print_truncated(
    struct buf *, struct slice document, int64_t truncate_before);

/* Write the metadata of a soft deletion that keeps only the access list. */
void settings_print_deleted(struct buf *, const struct settings *);

/* Record layout: four numbers and the length of acl as varints; acl. */
size_t settings_encode(unsigned char *out, const struct settings *);
enum err settings_decode(struct settings *, struct slice record);

#endif
