/*
 * stream_sets - whether somebody may read every stream behind a name, such as
 * all streams of a category.  It guards what was computed from all of them.
 */
#ifndef STORE_ACCESS_STREAM_SETS_H
#define STORE_ACCESS_STREAM_SETS_H

#include "lib/err.h"
#include "lib/slice.h"

/* How many streams with metadata are examined for one question. */
#define ACCESS_SET_MAX 50000

struct identity;
struct txn;

/*
 * All of these return ERR_OK, ERR_DENIED, or the error that reading the tables
 * ended with.  Whoever may read $all passes the first three.  For others they
 * return ERR_TOO_LARGE beyond ACCESS_SET_MAX.
 */

/* Every stream whose name does not begin with $. */
enum err access_set_ordinary(struct txn *, const struct identity *who);

/* Those of them whose names have no dash. */
enum err access_set_dashless(struct txn *, const struct identity *who);

enum err access_set_category(
    struct txn *, const struct identity *who, struct slice category);

/* A stream; or an index, and every stream that it can have events of. */
enum err access_set_feed(
    struct txn *, const struct identity *who, struct slice name);

/*
 * Every ordinary stream that has, or had, an event of this type.  The limit is
 * one of events here.  ERR_DENIED also if the type's index cannot tell.
 */
enum err access_set_type(
    struct txn *, const struct identity *who, struct slice type);

#endif
