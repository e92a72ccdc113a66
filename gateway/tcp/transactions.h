/*
 * transactions - what a TCP client has written and not committed.
 *
 * No worker sees it before the commit, which is one append.  Clients roll back
 * silently, so a connection that has too many loses its oldest.
 */
#ifndef GATEWAY_TCP_TRANSACTIONS_H
#define GATEWAY_TCP_TRANSACTIONS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "lib/slice.h"

/* Of one connection. */
#define TCP_TRANSACTIONS_MAX       1000
#define TCP_TRANSACTIONS_MAX_BYTES ((size_t)32 << 20)

struct tcp_transaction;

struct tcp_transactions {
	TAILQ_HEAD(tcp_transaction_list, tcp_transaction)
	open; /* oldest first */
	size_t n, bytes;
};

void tcp_transactions_init(struct tcp_transactions *);

/* Forget all.  It may be called again. */
void tcp_transactions_fini(struct tcp_transactions *);

/* The payloads are those of TransactionStart and TransactionWrite. */
void tcp_transactions_start(
    struct tcp_transactions *, uint64_t id, struct slice payload);

/* False: there is no such transaction, or none any more: it is too large. */
bool tcp_transactions_add(
    struct tcp_transactions *, uint64_t id, struct slice payload);

/*
 * The messages for a worker that come before the commit, until the next call;
 * see protocol/relay.h.  Empty: there is no such transaction.
 */
struct slice tcp_transactions_parts(
    const struct tcp_transactions *, uint64_t id);

/* Does nothing if there is no such transaction. */
void tcp_transactions_end(struct tcp_transactions *, uint64_t id);

#endif
