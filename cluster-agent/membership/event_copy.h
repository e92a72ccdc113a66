/*
 * event_copy - a copy of some events from another member, with which a damaged
 * segment is mended: see store/maintenance/mend.h.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_EVENT_COPY_H
#define CLUSTER_AGENT_MEMBERSHIP_EVENT_COPY_H

#include "store/process/ipc/channel.h"
#include "store/process/ipc/control.h"

struct cluster_node;
struct mend_page;
struct store;

/*
 * Ask the members that are heard, until one fills the page.  ERR_NO_MEMORY.
 * ERR_BUSY: none did, and the sentence says why.
 */
enum err event_copy_fetch(
    struct cluster_node *, struct mend_page *, char why[CONTROL_WHY_SIZE]);

/* Answer a FRAME_EVENTS in the buf, and return the kind of the reply. */
enum frame_kind event_copy_serve(
    struct store *, struct slice request, struct buf *reply);

#endif
