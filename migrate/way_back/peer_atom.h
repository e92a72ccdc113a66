/*
 * peer_atom - the calls of peer_append.h for a server without gRPC, by AtomPub.
 *
 * Event Store indents the JSON of an event that has metadata, and no request
 * can carry metadata beside bytes that are no text.
 */
#ifndef MIGRATE_WAY_BACK_PEER_ATOM_H
#define MIGRATE_WAY_BACK_PEER_ATOM_H

#include "migrate/way_back/peer_append.h"

/* What Event Store accepts as one event. */
#define PEER_ATOM_MAX_EVENT ((size_t)4 << 20)

/* Whether the event arrives without its metadata. */
bool peer_atom_drops_metadata(const struct event *);

/* The append has one event.  Returns its outcome, and sets only "last". */
enum err peer_atom_append(struct peer *, struct peer_append *);

enum err peer_atom_tombstone(struct peer *, struct slice stream);
enum err peer_atom_last_number(
    struct peer *, struct slice stream, int64_t *last);
enum err peer_atom_read_newest(
    struct peer *, struct slice stream, struct event_page *);

#endif
