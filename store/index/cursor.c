#include "config.h"

#include "store/index/cursor.h"

static enum err
load_block(struct index_cursor *c, uint64_t number)
{
	enum err e = tbl_indexes_get(c->tx, &c->key, number, &c->block);

	c->reads++;
	if (e != ERR_OK)
		return e;
	index_block_read(&c->block, c->entries);
	if (number > c->last_block)
		c->last_block = number;
	return ERR_OK;
}

enum err
index_cursor_open(struct index_cursor *c)
{
	enum err e = tbl_indexes_last(c->tx, &c->key, &c->block);

	c->reads = 1;
	c->length = 0;
	c->is_done = e != ERR_OK;
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	index_block_read(&c->block, c->entries);
	c->last_block = c->block.number;
	c->length = c->block.number * INDEX_BLOCK + c->block.n;
	return ERR_OK;
}

/*
 * Load the first block that reaches the position, or the last one.  The one in
 * hand and its neighbour are tried before a binary search.
 */
static enum err
find_block(struct index_cursor *c, uint64_t position)
{
	uint64_t low = 0, high = position == 0 ? 0 : c->last_block, next;
	bool is_near = true;
	enum err e = ERR_OK;

	for (; e == ERR_OK && low < high; is_near = false) {
		if (c->block.last < position)
			low = c->block.number + 1;
		else if (c->entries[0].position < position)
			low = high = c->block.number;
		else
			high = c->block.number;
		next = c->block.number < low ? low : high - 1;
		if (low < high)
			e = load_block(
			    c, is_near ? next : low + (high - low) / 2);
	}
	return e == ERR_OK && c->block.number != high ? load_block(c, high) : e;
}

enum err
index_cursor_locate(struct index_cursor *c, uint64_t position)
{
	enum err e;

	/* A block that is dropped meanwhile no longer reaches the position. */
	do
		e = find_block(c, position);
	while (e == ERR_OK && c->block.last < position &&
	       c->block.number < c->last_block);
	for (c->i = 0; e == ERR_OK && c->i < c->block.n; c->i++)
		if (c->entries[c->i].position >= position)
			break;
	return e;
}

/* Like those below, it returns ERR_NO_EVENT at the end of the index. */
static enum err
step_forward(struct index_cursor *c)
{
	if (++c->i < c->block.n)
		return ERR_OK;
	if (c->block.n < INDEX_BLOCK)
		return ERR_NO_EVENT;
	c->i = 0;
	return load_block(c, c->block.number + 1);
}

static enum err
step_back(struct index_cursor *c)
{
	enum err e;

	if (c->i-- > 0)
		return ERR_OK;
	if (c->block.number == 0)
		return ERR_NO_EVENT;
	if ((e = load_block(c, c->block.number - 1)) == ERR_OK)
		c->i = c->block.n - 1;
	return e;
}

/* Gaps share a position, and there may be millions in a row. */
static enum err
skip_gaps(struct index_cursor *c)
{
	enum err e =
	    index_cursor_locate(c, c->entries[c->i].position + !c->is_back);

	if (e != ERR_OK || c->i == c->block.n)
		return e == ERR_OK ? ERR_NO_EVENT : e;
	return c->is_back && index_entry_is_gap(&c->entries[c->i])
		   ? step_back(c)
		   : ERR_OK;
}

static enum err
stop_at_entry(struct index_cursor *c, enum err e)
{
	while (e == ERR_OK && index_entry_is_gap(&c->entries[c->i]))
		e = skip_gaps(c);
	c->is_done = e != ERR_OK;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
index_cursor_seek(struct index_cursor *c, uint64_t position)
{
	enum err e;

	if (c->is_done)
		return ERR_OK;
	e = index_cursor_locate(c, position + c->is_back);
	if (e == ERR_OK && c->is_back)
		e = step_back(c);
	else if (e == ERR_OK && c->i == c->block.n)
		e = ERR_NO_EVENT;
	return stop_at_entry(c, e);
}

enum err
index_cursor_step(struct index_cursor *c)
{
	return stop_at_entry(c, (c->is_back ? step_back : step_forward)(c));
}
