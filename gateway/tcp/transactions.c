#include "config.h"

#include <stdlib.h>

#include "gateway/tcp/transactions.h"
#include "lib/alloc.h"
#include "protocol/relay.h"

struct tcp_transaction {
	TAILQ_ENTRY(tcp_transaction) link;
	uint64_t id;
	struct buf parts;
};

void
tcp_transactions_init(struct tcp_transactions *all)
{
	*all = (struct tcp_transactions){0};
	TAILQ_INIT(&all->open);
}

static void
free_transaction(struct tcp_transactions *all, struct tcp_transaction *t)
{
	TAILQ_REMOVE(&all->open, t, link);
	all->n--;
	all->bytes -= t->parts.n;
	buf_fini(&t->parts);
	free(t);
}

/* The oldest go first. */
static void
keep_within(struct tcp_transactions *all, size_t n, size_t bytes)
{
	struct tcp_transaction *t = TAILQ_FIRST(&all->open), *next;

	for (; t != NULL && (all->n > n || all->bytes > bytes); t = next) {
		next = TAILQ_NEXT(t, link);
		free_transaction(all, t);
	}
}

void
tcp_transactions_fini(struct tcp_transactions *all)
{
	keep_within(all, 0, 0);
}

/* Nearly always it is one of the newest. */
static struct tcp_transaction *
find_transaction(const struct tcp_transactions *all, uint64_t id)
{
	struct tcp_transaction *t =
	    TAILQ_LAST(&all->open, tcp_transaction_list);

	while (t != NULL && t->id != id)
		t = TAILQ_PREV(t, tcp_transaction_list, link);
	return t;
}

/* The transaction may be gone afterwards. */
static void
add_part(struct tcp_transactions *all, struct tcp_transaction *t,
    const struct relay *part)
{
	size_t before = t->parts.n;

	relay_add(&t->parts, part);
	all->bytes += t->parts.n - before;
	if (buf_failed(&t->parts))
		free_transaction(all, t);
	keep_within(all, TCP_TRANSACTIONS_MAX, TCP_TRANSACTIONS_MAX_BYTES);
}

void
tcp_transactions_start(
    struct tcp_transactions *all, uint64_t id, struct slice payload)
{
	struct tcp_transaction *t = xcalloc(1, sizeof(*t));

	t->id = id;
	t->parts.limit = TCP_TRANSACTIONS_MAX_BYTES;
	TAILQ_INSERT_TAIL(&all->open, t, link);
	all->n++;
	add_part(all, t,
	    &(struct relay){
		.command = TCP_TRANSACTION_START, .payload = payload});
}

bool
tcp_transactions_add(
    struct tcp_transactions *all, uint64_t id, struct slice payload)
{
	struct tcp_transaction *t = find_transaction(all, id);

	if (t != NULL)
		add_part(all, t,
		    &(struct relay){
			.command = TCP_TRANSACTION_WRITE, .payload = payload});
	return find_transaction(all, id) != NULL;
}

struct slice
tcp_transactions_parts(const struct tcp_transactions *all, uint64_t id)
{
	const struct tcp_transaction *t = find_transaction(all, id);

	return t == NULL ? slice("", 0) : buf_slice(&t->parts);
}

void
tcp_transactions_end(struct tcp_transactions *all, uint64_t id)
{
	struct tcp_transaction *t = find_transaction(all, id);

	if (t != NULL)
		free_transaction(all, t);
}
