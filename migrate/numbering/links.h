/*
 * links - the links that KurrentDB writes to $ce-, $et- and the like.
 *
 * They are not stored.  Each gives an entry of Rill's indexes its number.
 */
#ifndef MIGRATE_NUMBERING_LINKS_H
#define MIGRATE_NUMBERING_LINKS_H

#include <stdbool.h>

#include "store/bdb/tables/move.h"
#include "store/events/index_rule.h"

struct selection;
struct migrate_event;
struct import_batch;

struct migrate_links {
	const struct selection *selection;
	struct index_rule rules[INDEX_KINDS];
	struct move move;
};

/* A body for transaction_read(): read the store's rules and its move. */
enum err migrate_links_refresh(struct txn *, void *links);

/*
 * Add an omitted event to a batch, if it is a link that no earlier run has
 * applied.  ERR_NO_MEMORY.
 */
enum err migrate_links_add(const struct migrate_links *,
    const struct migrate_event *, struct import_batch *);

/*
 * ERR_NO_EVENT: the omitted event is a link that readers can see, and its
 * number has another entry here.  Else the errors of txn.h.
 */
enum err migrate_links_check(
    struct txn *, const struct migrate_links *, const struct migrate_event *);

#endif
