#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "store/write/rows.h"
#include "store/write/target_cache.h"

static struct target **
slot_of(struct target_cache *c, struct slice name)
{
	return &c->slots[slice_hash(name) % TARGET_CACHE_SLOTS];
}

static enum err
save_slot(struct rows *rs, struct target *t)
{
	return t == NULL || t->record.id == 0 ? ERR_OK : rows_save(rs, t);
}

void
target_cache_clear(struct target_cache *c)
{
	size_t i;

	for (i = 0; i < TARGET_CACHE_SLOTS; i++) {
		free(c->slots[i]);
		c->slots[i] = NULL;
	}
}

enum err
target_cache_get(struct target_cache *c, struct rows *rs, struct slice name,
    struct target **out)
{
	struct target **slot = slot_of(c, name);
	enum err e;

	if ((*out = *slot) != NULL && slice_eq((*slot)->name, name))
		return ERR_OK;
	if ((e = save_slot(rs, *slot)) != ERR_OK)
		return e;
	if (*slot == NULL)
		*out = *slot = xmalloc(sizeof(**slot));
	return target_load(rs->tx, *slot, name);
}

enum err
target_cache_save(struct target_cache *c, struct rows *rs, struct slice name)
{
	return save_slot(rs, *slot_of(c, name));
}

enum err
target_cache_save_all(struct target_cache *c, struct rows *rs)
{
	enum err e = ERR_OK;
	size_t i;

	for (i = 0; i < TARGET_CACHE_SLOTS && e == ERR_OK; i++)
		e = save_slot(rs, c->slots[i]);
	return e;
}
