/*
 * refusal - why an append was refused, in words for the user.
 *
 * The words are made of the request and its outcome alone, so a node that
 * passed the request on to the master can find them itself.
 */
#ifndef STORE_WRITE_REFUSAL_H
#define STORE_WRITE_REFUSAL_H

#include <stdbool.h>

#include "lib/buf.h"
#include "lib/err.h"
#include "store/write/append.h"

/* Whether two events have the same id, which Rill's own rules forbid. */
bool refusal_has_duplicates(const struct append *);

/*
 * Whether a list of appends, or none, is refused whatever is in the store: one
 * has such events, or two are to one stream.  Accounts whose logins differ in
 * capitals alone count as one.
 */
bool refusal_is_certain(const struct append *);

/*
 * An append of such a list to a stream that another one is to as well.  NULL:
 * there is none.
 */
const struct append *refusal_find_same_stream(const struct append *);

/*
 * Add to the text what is wrong and what would be right, in whole sentences on
 * one line.  e is ERR_INVALID, ERR_TOO_LARGE or ERR_WRONG_VERSION.
 */
void refusal_explain(struct buf *, const struct append *, enum err e);

/* The same for a list of appends that is ERR_INVALID. */
void refusal_explain_list(struct buf *, const struct append *);

#endif
