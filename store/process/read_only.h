/*
 * read_only - what is said of a store that takes no writes during a switch.
 *
 * Writes are refused inside their transactions: see rows_begin().  These
 * functions read this node's own rows, which on a replica may be a moment old.
 * So they only explain a refusal, or spare work that would end in one.
 */
#ifndef STORE_PROCESS_READ_ONLY_H
#define STORE_PROCESS_READ_ONLY_H

#include "lib/buf.h"
#include "lib/err.h"

struct store;

/*
 * ERR_READ_ONLY: a write of this process would be refused.  Else what
 * transaction_read() returns.
 */
enum err read_only_check(struct store *);

/* Add sentences that say why, and name the server that takes the writes. */
void read_only_explain(struct buf *, struct store *);

#endif
