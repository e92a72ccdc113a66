#include "config.h"

#include <assert.h>
#include <stddef.h>
#include <string.h>

#include "store/index/rewrite.h"

#define HEAD_SIZE offsetof(struct index_block, raw)

/* A tbl_indexes_each_f.  ERR_NO_EVENT ends the walk at the next index. */
static enum err
save_block(void *arg, const struct index_key *k, const struct index_block *b)
{
	struct index_rewrite *r = arg;

	if (index_key_order(k, r->key) != 0)
		return ERR_NO_EVENT;
	buf_add(&r->blocks, b, HEAD_SIZE + b->len);
	return buf_error(&r->blocks);
}

/* Returns the offset of the block after it. */
static size_t
restore_block(const struct index_rewrite *r, size_t at, struct index_block *b)
{
	memcpy(b, r->blocks.p + at, HEAD_SIZE);
	memcpy(b->raw, r->blocks.p + at + HEAD_SIZE, b->len);
	return at + HEAD_SIZE + b->len;
}

void
index_rewrite_advance(struct index_rewrite *r)
{
	do {
		if (r->i == r->in.n && r->read_at == r->blocks.n) {
			r->old = NULL;
			return;
		}
		if (r->i == r->in.n) {
			r->read_at = restore_block(r, r->read_at, &r->in);
			index_block_read(&r->in, r->entries);
			r->i = 0;
		}
		r->old_number = (int64_t)(r->in.number * INDEX_BLOCK + r->i);
		r->old = &r->entries[r->i++];
	} while (index_entry_is_gap(r->old));
}

enum err
index_rewrite_begin(struct index_rewrite *r, int64_t number)
{
	const uint64_t first = (uint64_t)number / INDEX_BLOCK;
	const struct tbl_indexes_walk walk = {
	    .key = *r->key, .number = first - 1, .each = save_block, .arg = r};
	enum err e = ERR_OK;

	if (first > 0)
		e = tbl_indexes_get(r->tx, r->key, first - 1, &r->out);
	if (e != ERR_OK || (e = tbl_indexes_each(r->tx, &walk)) != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_CORRUPT : e;
	index_block_begin(&r->out, first);
	r->next = (int64_t)(first * INDEX_BLOCK);
	index_rewrite_advance(r);
	return ERR_OK;
}

/* Write the current block, and delete the old ones between it and the next. */
static enum err
flush_block(struct index_rewrite *r, uint64_t next)
{
	struct index_block old;
	size_t after;
	enum err e = ERR_OK;

	if (r->out.n > 0)
		e = tbl_indexes_put(r->tx, r->key, &r->out);
	while (e == ERR_OK && r->stale_at < r->blocks.n) {
		after = restore_block(r, r->stale_at, &old);
		if (old.number >= next)
			break;
		if (old.number > r->out.number || r->out.n == 0)
			e = tbl_indexes_delete(r->tx, r->key, old.number);
		r->stale_at = after;
	}
	index_block_begin(&r->out, next);
	return e;
}

enum err
index_rewrite_put(
    struct index_rewrite *r, int64_t number, const struct index_entry *entry)
{
	const uint64_t block = (uint64_t)number / INDEX_BLOCK;
	enum err e;

	assert(number >= r->next);
	if (block > r->out.number) {
		index_block_pad(&r->out, INDEX_BLOCK);
		if ((e = flush_block(r, block)) != ERR_OK)
			return e;
	}
	index_block_pad(&r->out, (unsigned int)(number % INDEX_BLOCK));
	index_block_add(&r->out, entry);
	r->next = number + 1;
	return r->out.n == INDEX_BLOCK ? flush_block(r, block + 1) : ERR_OK;
}

enum err
index_rewrite_end(struct index_rewrite *r, enum err e)
{
	if (e == ERR_OK)
		e = flush_block(r, UINT64_MAX);
	buf_fini(&r->blocks);
	return e;
}
