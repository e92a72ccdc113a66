/*
 * show_hidden - reading the events that a stream has hidden since some
 * position.
 *
 * A migrated projection handles the events after its checkpoint again.  It must
 * get those that it saw on its old server, and not those that were hidden
 * before it started there.
 */
#ifndef STORE_READ_SHOW_HIDDEN_H
#define STORE_READ_SHOW_HIDDEN_H

#include "lib/err.h"

struct filter;
struct index_key;
struct stream;
struct txn;

/*
 * If the filter shows hidden events, give a stream the limits that it had at
 * the filter's position; metadata or $settings that were written later hide
 * nothing.  found is what stream_lookup() returned.  Returns what that would
 * have returned.
 */
enum err hidden_events_reveal(
    struct txn *, const struct filter *, struct stream *, enum err found);

/* The same for the limits of an index.  Fails as txn.h says. */
enum err hidden_events_reveal_index(struct txn *, const struct filter *,
    struct stream *, const struct index_key *);

#endif
