/*
 * link - which of a group's messages a parked link stands for.
 *
 * Rill records the message's place in the link's metadata.  In a link that came
 * from another server, that number may be something else: the event's number in
 * its own stream, the link's in the parked stream if it was parked twice, or a
 * place from before renumbering.  So it is only a hint, and the link decides.
 */
#ifndef STORE_GROUPS_PARKED_LINK_H
#define STORE_GROUPS_PARKED_LINK_H

#include <stdint.h>

#include "lib/err.h"

struct event;
struct group_feed;
struct stream;

/* In place of a place: */
#define PARKED_PLACE_GONE    (-1) /* its event is hidden or scavenged */
#define PARKED_PLACE_UNKNOWN (-2) /* the event exists, but was not found */

enum err parked_link_place(struct group_feed *, const struct stream *parked,
    const struct event *link, int64_t *place);

#endif
