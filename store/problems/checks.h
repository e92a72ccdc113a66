/*
 * checks - finding a node's problems, for the agent and for its readers.
 *
 * Each function adds to the list.  None fails: what cannot be checked is a
 * problem too.
 */
#ifndef STORE_PROBLEMS_CHECKS_H
#define STORE_PROBLEMS_CHECKS_H

#include <stdint.h>

#include "lib/err.h"

struct conf;
struct problems;
struct role;
struct store;

/*
 * What the node's files say of the store, the disk, the cluster, backups to a
 * folder, and issuers.  It needs neither the agent nor the store.  The role may
 * be NULL.
 */
void problems_check_files(
    struct problems *, const struct conf *, struct role *);

/*
 * Groups, projections, user-defined indexes and connectors.  A sidecar that
 * does not run is waited for until clock_mono_ms() reaches start_ms.
 */
void problems_check_store(
    struct problems *, const struct conf *, struct store *, int64_t start_ms);

/* A part of that, which does fail: as transaction_read(). */
enum err problems_check_switch(struct problems *, struct store *);

/*
 * For everybody but the agent: get its whole list, which may take seconds.  If
 * it does not answer, the list says so, and has what the files say.
 */
void problems_ask(struct problems *, const struct conf *);

#endif
