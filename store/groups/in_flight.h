/*
 * in_flight - the part of a group's status that says who has which message.
 */
#ifndef STORE_GROUPS_IN_FLIGHT_H
#define STORE_GROUPS_IN_FLIGHT_H

#include "store/groups/status.h"

struct open_group;
struct page;

/*
 * Set the consumers and the messages of a status, which the caller frees in any
 * case.  Their texts are in the page.  The group's feed is opened again, with
 * the rights of the caller.
 */
enum err in_flight_read(struct open_group *, const struct status_query *,
    struct status *, struct page *);

#endif
