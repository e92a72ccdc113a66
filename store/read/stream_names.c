#include "config.h"

#include <stdatomic.h>
#include <string.h>

#include "store/bdb/env_tables.h"
#include "store/bdb/tables/streams.h"
#include "store/bdb/txn.h"
#include "store/read/stream_names.h"

#define SLOTS    32768
#define NAME_MAX 110 /* a slot has 128 bytes; longer names are not kept */

/* Ids are given out in order, so streams of about one age share no slot. */
static struct slot {
	uint64_t opening; /* 0: it is empty */
	uint64_t id;
	atomic_bool is_busy;
	unsigned char n;
	char name[NAME_MAX];
} slots[SLOTS];

static enum err
get_by_slot(struct slot *s, struct txn *tx, char *name, size_t *n)
{
	const uint64_t opening = env_opening(tx->env);
	enum err e;

	if (s->opening == opening) {
		memcpy(name, s->name, NAME_MAX);
		*n = s->n;
		return ERR_OK;
	}
	e = tbl_streams_name(tx, s->id, name, n);
	if (e == ERR_OK && *n <= NAME_MAX) {
		memcpy(s->name, name, *n);
		s->n = (unsigned char)*n;
		s->opening = opening;
	}
	return e;
}

/* A transaction that writes may read a name that it then fails to commit. */
enum err
stream_names_get(struct txn *tx, uint64_t id, char *name, size_t *n)
{
	struct slot *s = &slots[id % SLOTS];
	enum err e;

	if (tx->kind != TXN_READ ||
	    atomic_exchange_explicit(&s->is_busy, true, memory_order_acquire))
		return tbl_streams_name(tx, id, name, n);
	if (s->id != id) {
		s->id = id;
		s->opening = 0;
	}
	e = get_by_slot(s, tx, name, n);
	atomic_store_explicit(&s->is_busy, false, memory_order_release);
	return e;
}
