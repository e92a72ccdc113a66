/*
 * mirror_state - what the parts of a mirror share, and what of that is stored.
 *
 * The document "mirror" has these members:
 *
 *   "position"    all events below it were confirmed, or skipped; no scavenge
 *                 passes it
 *   "peer"        its nodes
 *   "openedAt"    of the switch to which all this belongs
 *   "mark"        the peer's event that stands before all that were sent from
 *                 "position" on: "commit", "prepare" and "id"
 *   "anchor"      the last event there that came from here, likewise; only a
 *                 rollback removes it, since a scavenge leaves a stream's last
 *   "forgiven"    up to this commit, nothing there is a foreign write
 *   "backlogEnd", "isFilling", "isPrepared"
 *   "stop"        the cause of the last one, until a person has decided
 *   "decided"     such causes
 *   "losses"      each with "cause", "stream", "events" and "position"
 */
#ifndef MIGRATE_WAY_BACK_MIRROR_STATE_H
#define MIGRATE_WAY_BACK_MIRROR_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/logging/log.h"
#include "migrate/kurrentdb/event_page.h"
#include "migrate/way_back/mirror_fate.h"
#include "migrate/way_back/peer_append.h"
#include "store/process/transaction.h"

#define MIRROR_MAX_LOSSES 100 /* streams that are named */
#define MIRROR_WHY_SIZE   800

/* An event of the peer's $all.  All zero: its beginning. */
struct peer_mark {
	struct log_position at;
	struct guid id;
};

struct mirror_loss {
	enum mirror_cause cause;
	char stream[LOG_QUOTE_SIZE]; /* quoted; "": all that have no line */
	uint64_t events;
	uint64_t position; /* of the last, so that none counts twice */
};

struct mirror_loss_list {
	struct mirror_loss all[MIRROR_MAX_LOSSES + CAUSES];
	size_t n;
};

struct mirror_state {
	struct store *store;
	struct peer peer;
	struct mirror_rules rules;
	char why[MIRROR_WHY_SIZE];

	/* As in the document. */
	char *peer_name;
	uint64_t position, opened_at, forgiven;
	struct peer_mark mark, anchor;
	bool is_prepared; /* what must precede the backlog has been sent */
	enum mirror_cause stop;
	struct mirror_loss_list losses;

	struct json_t *stored; /* that document; NULL: there is none */
};

/* These two fail as mirror_state_read() does. */
enum err mirror_state_load(struct mirror_state *);
enum err mirror_state_save(struct mirror_state *); /* unless it is the same */
void mirror_state_fini(struct mirror_state *);

/* As transaction_read(), and why explains a failure. */
enum err mirror_state_read(struct mirror_state *, transaction_f *, void *arg);

/* Explain the outcome of the peer's last call, if it is an error; return it. */
enum err mirror_state_check(struct mirror_state *, enum err);

/* Stop until a person decides; the name may be empty.  Returns ERR_CONFLICT. */
enum err mirror_state_stop(
    struct mirror_state *, enum mirror_cause, struct slice stream);

void mirror_losses_add(struct mirror_loss_list *, enum mirror_cause,
    struct slice stream, uint64_t position);

/* A later event has mended what the stream's earlier ones lost. */
void mirror_losses_remove(struct mirror_loss_list *, struct slice stream);

/* An id for an event that only the peer gets, and whether one is such. */
struct guid mirror_new_id(void);
bool mirror_has_made(const struct guid *);

#endif
