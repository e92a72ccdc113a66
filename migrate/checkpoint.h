/*
 * checkpoint - how far another server has been read.
 *
 * It is the newest event of a stream that each server has for this, and is
 * written in the same transaction as the last events before it.  It may lag:
 * events that arrive twice are skipped.  A move that preserves numbers keeps it
 * in its row instead (store/bdb/tables/move.h).
 *
 * The stream is named after the server's URL, also over gRPC, so that a move
 * may begin with one protocol and continue with the other.  The selection is
 * part of the name, since the checkpoint is valid for no other.
 */
#ifndef MIGRATE_CHECKPOINT_H
#define MIGRATE_CHECKPOINT_H

#include <stdbool.h>

#include "lib/err.h"
#include "lib/logging/log.h"
#include "migrate/kurrentdb/event_page.h"

struct ctl_address;
struct migrate_options;
struct migrate_context;
struct import_batch;
struct move;

struct migrate_checkpoint {
	char *stream; /* where it stands; the caller frees it */
	char cursor[EVENT_PAGE_CURSOR]; /* "": nothing has been read */
	bool exists;                    /* there is one in the store */
	bool is_in_move;                /* it is kept in the move's row */
	uint64_t end; /* the commit position of the last event read */
	struct guid selection;

	/* Of all earlier runs, whatever their source. */
	bool was_renumbered;   /* one has left a checkpoint stream */
	bool has_same_numbers; /* there was one, and all have preserved */
	char earlier[LOG_QUOTE_SIZE]; /* the source of one, or "" */
};

/*
 * Read it; of the nodes of a cluster, that which has come farthest.  Returns
 * what transaction_read() does.
 */
enum err migrate_checkpoint_read(struct migrate_checkpoint *,
    const struct migrate_context *, const struct ctl_address *,
    const struct migrate_options *);

/* If it is not there, and others are, print why they do not count. */
void migrate_checkpoint_warn(const struct migrate_checkpoint *);

/*
 * Which mark goes with it.  The move's row has one mark, under whatever name
 * its source is read.
 */
struct guid migrate_checkpoint_mark(const struct migrate_checkpoint *);

/* Put it into the row of a move. */
void migrate_checkpoint_describe(
    const struct migrate_checkpoint *, struct move *);

/* Have a batch write it as an event.  ERR_NO_MEMORY. */
enum err migrate_checkpoint_add(
    struct migrate_checkpoint *, struct import_batch *);

#endif
