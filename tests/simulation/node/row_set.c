#include "config.h"

#include <assert.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/be.h"
#include "tests/simulation/history.h"
#include "tests/simulation/invariants.h"
#include "tests/simulation/node/row_set.h"

static bool
is_below(const struct written_row *row, enum table t, struct slice key)
{
	int order;

	if (row->table != t)
		return row->table < t;
	order = memcmp(row->key.p, key.p, MIN(row->key.n, key.n));
	return order != 0 ? order < 0 : row->key.n < key.n;
}

size_t
row_set_seek(const struct row_set *r, enum table t, struct slice key)
{
	size_t i = 0;

	while (i < r->n && is_below(r->sorted[i], t, key))
		i++;
	return i;
}

const struct written_row *
row_set_find(const struct row_set *r, enum table t, struct slice key)
{
	for (size_t i = 0; i < r->n; i++)
		if (r->sorted[i]->table == t &&
		    slice_eq(r->sorted[i]->key, key))
			return r->sorted[i];
	return NULL;
}

static const struct written_row *
new_row(enum table t, struct slice key, struct slice value)
{
	struct written_row *row = xmalloc(sizeof(*row) + key.n + value.n);
	char *bytes = (char *)(row + 1);

	*row = (struct written_row){.table = t,
	    .key = slice(memcpy(bytes, key.p, key.n), key.n),
	    .value = slice(memcpy(bytes + key.n, value.p, value.n), value.n)};
	return row;
}

void
row_set_put(
    struct row_set *r, enum table t, struct slice key, struct slice value)
{
	const size_t at = row_set_seek(r, t, key);

	if (row_set_find(r, t, key) == NULL) {
		assert(r->n < MAX_ROWS);
		for (size_t i = r->n++; i > at; i--)
			r->sorted[i] = r->sorted[i - 1];
	}
	r->sorted[at] = new_row(t, key, value);
	if (t == HEAD_TABLE) {
		struct write *w =
		    history_find(be_get32((const unsigned char *)value.p));

		invariants_check_write(r->head, w);
		r->head = w;
	}
}

bool
row_set_delete(struct row_set *r, enum table t, struct slice key)
{
	if (row_set_find(r, t, key) == NULL)
		return false;
	for (size_t i = row_set_seek(r, t, key) + 1; i < r->n; i++)
		r->sorted[i - 1] = r->sorted[i];
	r->n--;
	return true;
}
