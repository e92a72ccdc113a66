/*
 * switch_home - tells the nodes that a switch was begun on from their clones.
 *
 * Whenever a person enters a phase, the store gets a new claim, which is a
 * number.  Each member that sees it writes it into a file, with where it is at
 * home.  A clone of the disk has that file, and is somewhere else.  A store
 * that came by replication or from a backup has no such file.
 *
 * A home is the data folder's path and its time of birth, and a lone node's
 * port.  Under systemd it is also the machine's id and name, and a lone node's
 * whole URL; a container gets new ones when it is replaced.  So a copy of the
 * blocks that runs with all of these the same is not noticed.
 */
#ifndef STORE_PROCESS_SWITCH_HOME_H
#define STORE_PROCESS_SWITCH_HOME_H

#include <stdbool.h>

#include "lib/err.h"

struct conf;
struct store;
struct txn;

/* Make a new claim, or remove it.  Errors are the table's. */
enum err switch_home_claim(struct txn *, bool is_claimed);

/*
 * Write the file, if it lacks the store's claim; with moves_in, also if it has
 * another home.  *is_clone: it has another one.  ERR_IO, or as
 * transaction_read().
 */
enum err switch_home_settle(
    struct store *, const struct conf *, bool moves_in, bool *is_clone);

#endif
