#include "config.h"

#include "lib/be.h"
#include "store/bdb/tables/index_progress.h"
#include "store/bdb/tables/tbl.h"

#define KEY       slice_str("indexes")
#define SLOT_SIZE 16

enum err
tbl_index_progress_get(struct txn *tx, struct index_progress *p)
{
	unsigned char raw[INDEX_PROGRESS_SLOTS][SLOT_SIZE];
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	const enum err e = tbl_get(tx, TABLE_COUNTERS, KEY, &v);

	p->n = 0;
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	if (v.n == 0 || v.n % SLOT_SIZE != 0)
		return ERR_CORRUPT;
	for (; p->n < v.n / SLOT_SIZE; p->n++)
		p->slots[p->n] = (struct index_slot){
		    be_get64(raw[p->n]), be_get64(raw[p->n] + 8)};
	return ERR_OK;
}

enum err
tbl_index_progress_put(struct txn *tx, const struct index_progress *p)
{
	unsigned char raw[INDEX_PROGRESS_SLOTS][SLOT_SIZE];
	size_t i;

	if (p->n == 0)
		return tbl_delete(tx, TABLE_COUNTERS, KEY);
	for (i = 0; i < p->n; i++) {
		be_put64(raw[i], p->slots[i].id);
		be_put64(raw[i] + 8, p->slots[i].position);
	}
	return tbl_put(tx, TABLE_COUNTERS, KEY, slice(raw, p->n * SLOT_SIZE));
}

struct index_slot *
index_progress_find(struct index_progress *p, uint64_t id)
{
	size_t i;

	for (i = 0; i < p->n; i++)
		if (p->slots[i].id == id)
			return &p->slots[i];
	return NULL;
}

uint64_t
index_progress_of(struct index_progress *p, uint64_t id)
{
	const struct index_slot *slot = index_progress_find(p, id);

	return slot == NULL || slot->position == INDEX_PROGRESS_DROPPING
		   ? 0
		   : slot->position;
}
