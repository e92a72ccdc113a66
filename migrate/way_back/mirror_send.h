/*
 * mirror_send - Rill's events, made into appends for the peer.
 *
 * Most only join the queue.  Metadata, accounts and streams that have lost
 * their first events depend on what the peer has, so it is asked.  After a
 * failure the caller discards the queue, and begins again with what has not
 * arrived.  Failures are explained in the state.
 */
#ifndef MIGRATE_WAY_BACK_MIRROR_SEND_H
#define MIGRATE_WAY_BACK_MIRROR_SEND_H

#include <stdbool.h>
#include <stdint.h>

#include "migrate/way_back/mirror_page.h"
#include "migrate/way_back/mirror_queue.h"

/*
 * Send the event unless it has arrived, then whatever follows it, and note its
 * loss.  The item must stay until the next flush.
 *
 * ERR_CONFLICT: a person must decide.
 * ERR_BUSY: the next try will go another way, and may begin at once.  Else as
 * peer_append() and transaction_read().
 */
enum err mirror_send(
    struct mirror_queue *, const struct mirror_item *, bool has_arrived);

#endif
