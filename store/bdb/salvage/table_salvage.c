#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "store/bdb/checksum.h"
#include "store/bdb/page_check.h"
#include "store/bdb/salvage/table_salvage.h"

/* Offsets in a page with a checksum (5.3.28, dbinc/db_page.h). */
#define AT_PREVIOUS 12
#define AT_NEXT     16
#define AT_ITEMS    20
#define AT_LENGTH   22 /* of an overflow page's part */
#define AT_TYPE     25
#define AT_CONTENTS 32

#define LEAF_PAGE     5
#define OVERFLOW_PAGE 7

/* Offsets in an item.  A leaf has a key and a value in turn. */
#define ITEM_AT_TYPE   2
#define ITEM_AT_BYTES  3
#define ITEM_AT_PAGE   4 /* of one that has overflowed */
#define ITEM_AT_LENGTH 8
#define ITEM_LINK_SIZE 12

#define PLAIN_ITEM    1
#define OVERFLOW_ITEM 3
#define DELETED_ITEM  0x80

struct leaf {
	uint32_t page, previous, next;
	size_t key_at, key_bytes; /* of its first row; 0 bytes: it has none */
	const char *key;          /* once all are known */
};

struct table_salvage {
	int fd;
	struct buf leaves, keys;
	bool is_whole;
};

static unsigned int
short_field(const unsigned char *bytes, size_t at)
{
	uint16_t n;

	memcpy(&n, bytes + at, sizeof(n));
	return n;
}

/* A sector that the disk cannot read is damage like any other. */
static bool
read_typed_page(int fd, unsigned char *page, uint32_t number, int type)
{
	return number > 0 &&
	       pread(fd, page, ENV_PAGE_BYTES,
		   (off_t)number * ENV_PAGE_BYTES) == ENV_PAGE_BYTES &&
	       page_check(page, number) == PAGE_VALID && page[AT_TYPE] == type;
}

static enum err
read_overflow(int fd, const unsigned char *link, struct buf *out)
{
	const uint32_t length = checksum_field(link, ITEM_AT_LENGTH);
	uint32_t number = checksum_field(link, ITEM_AT_PAGE);
	unsigned char page[ENV_PAGE_BYTES];
	size_t n;

	for (buf_reset(out); out->n < length && !buf_failed(out);) {
		if (!read_typed_page(fd, page, number, OVERFLOW_PAGE) ||
		    (n = short_field(page, AT_LENGTH)) == 0 ||
		    n > ENV_PAGE_BYTES - AT_CONTENTS)
			return ERR_CORRUPT;
		buf_add(out, page + AT_CONTENTS, n);
		number = checksum_field(page, AT_NEXT);
	}
	if (buf_failed(out))
		return ERR_NO_MEMORY;
	return out->n == length && number == 0 ? ERR_OK : ERR_CORRUPT;
}

/* The cursor's next item, in its page or in room.  ERR_NO_EVENT: deleted. */
static enum err
take_item(struct salvage_cursor *c, struct buf *room, struct slice *bytes)
{
	const size_t index = AT_CONTENTS + 2 * (size_t)c->item++;
	const size_t at =
	    index < ENV_PAGE_BYTES ? short_field(c->page, index) : 0;
	const unsigned char *item;
	enum err e;

	if (at < AT_CONTENTS || at + ITEM_AT_BYTES > ENV_PAGE_BYTES)
		return ERR_CORRUPT;
	item = c->page + at;
	if (item[ITEM_AT_TYPE] & DELETED_ITEM)
		return ERR_NO_EVENT;
	if (item[ITEM_AT_TYPE] == PLAIN_ITEM) {
		*bytes = slice(item + ITEM_AT_BYTES, short_field(item, 0));
		return at + ITEM_AT_BYTES + bytes->n <= ENV_PAGE_BYTES
			   ? ERR_OK
			   : ERR_CORRUPT;
	}
	if (item[ITEM_AT_TYPE] != OVERFLOW_ITEM ||
	    at + ITEM_LINK_SIZE > ENV_PAGE_BYTES)
		return ERR_CORRUPT;
	e = read_overflow(c->table->fd, item, room);
	*bytes = buf_slice(room);
	return e;
}

/* The next row of the cursor's page that can be read.  ERR_NO_EVENT: none. */
static enum err
take_row(struct salvage_cursor *c)
{
	enum err key, value;

	while (c->item + 1 < short_field(c->page, AT_ITEMS)) {
		key = take_item(c, &c->keys[0], &c->key);
		value = take_item(c, &c->long_value, &c->value);
		if (key == ERR_NO_MEMORY || value == ERR_NO_MEMORY)
			return ERR_NO_MEMORY;
		if (key == ERR_OK && value == ERR_OK && c->key.n > 0)
			return ERR_OK;
		c->has_skipped |= key == ERR_CORRUPT || value == ERR_CORRUPT;
	}
	return ERR_NO_EVENT;
}

static struct leaf *
all_leaves(const struct table_salvage *t, size_t *n)
{
	*n = t->leaves.n / sizeof(struct leaf);
	return (void *)t->leaves.p;
}

/* Pages of different moments may have the same keys: the first ones count. */
enum err
salvage_cursor_next(struct salvage_cursor *c)
{
	size_t n;
	const struct leaf *leaves = all_leaves(c->table, &n);
	struct buf *last = &c->keys[1];
	enum err e;

	for (; c->leaf < n; c->leaf++, c->item = 0, c->has_page = false) {
		if (!c->has_page &&
		    !(c->has_page = read_typed_page(c->table->fd, c->page,
			  leaves[c->leaf].page, LEAF_PAGE))) {
			c->has_skipped = true;
			continue;
		}
		while ((e = take_row(c)) == ERR_OK && c->has_row &&
		       slice_order(c->key, buf_slice(last)) <= 0)
			c->has_skipped = true;
		if (e == ERR_NO_EVENT)
			continue;
		buf_reset(last);
		buf_add_slice(last, c->key);
		c->has_row = true;
		return e == ERR_OK ? buf_error(last) : e;
	}
	return ERR_NO_EVENT;
}

enum err
salvage_cursor_seek(struct salvage_cursor *c, struct slice key)
{
	size_t low = 0, high, middle;
	const struct leaf *leaves = all_leaves(c->table, &high);
	enum err e;

	while (low + 1 < high) {
		middle = low + (high - low) / 2;
		if (slice_order(
			slice(leaves[middle].key, leaves[middle].key_bytes),
			key) <= 0)
			low = middle;
		else
			high = middle;
	}
	c->has_page &= c->leaf == low;
	c->leaf = low;
	c->item = 0;
	c->has_row = false;
	while ((e = salvage_cursor_next(c)) == ERR_OK &&
	       slice_order(c->key, key) < 0)
		continue;
	return e;
}

void
salvage_cursor_fini(struct salvage_cursor *c)
{
	buf_fini(&c->keys[0]);
	buf_fini(&c->keys[1]);
	buf_fini(&c->long_value);
}

static enum err
list_leaves(struct table_salvage *t, uint64_t pages)
{
	struct salvage_cursor c = {.table = t};
	struct leaf leaf;
	uint32_t number;
	enum err e = ERR_OK;

	for (number = 1; number < pages && e != ERR_NO_MEMORY; number++) {
		if (!read_typed_page(t->fd, c.page, number, LEAF_PAGE))
			continue;
		leaf = (struct leaf){.page = number,
		    .previous = checksum_field(c.page, AT_PREVIOUS),
		    .next = checksum_field(c.page, AT_NEXT),
		    .key_at = t->keys.n};
		c.item = 0;
		if ((e = take_row(&c)) == ERR_OK) {
			buf_add_slice(&t->keys, c.key);
			leaf.key_bytes = c.key.n;
		}
		buf_add(&t->leaves, &leaf, sizeof(leaf));
	}
	salvage_cursor_fini(&c);
	return e == ERR_NO_MEMORY || buf_failed(&t->keys)
		   ? ERR_NO_MEMORY
		   : buf_error(&t->leaves);
}

static int
compare_leaf_pages(const void *a, const void *b)
{
	const struct leaf *x = a, *y = b;

	return (x->page > y->page) - (x->page < y->page);
}

static int
compare_leaf_keys(const void *a, const void *b)
{
	const struct leaf *x = a, *y = b;

	return slice_order(
	    slice(x->key, x->key_bytes), slice(y->key, y->key_bytes));
}

/* Each leaf names its neighbours, so one that is missing shows. */
static bool
are_chained(const struct leaf *leaves, size_t n)
{
	const struct leaf *at = leaves, *next;
	size_t seen;

	while (at < leaves + n && at->previous != 0)
		at++;
	if (at == leaves + n)
		return false;
	for (seen = 1; at->next != 0; seen++, at = next)
		if ((next = bsearch(&(struct leaf){.page = at->next}, leaves, n,
			 sizeof(*leaves), compare_leaf_pages)) == NULL ||
		    next->previous != at->page)
			return false;
	return seen == n;
}

/* Only a walk over all rows meets every overflow page. */
static enum err
order_leaves(struct table_salvage *t)
{
	struct salvage_cursor c = {.table = t};
	size_t i, n;
	struct leaf *leaves = all_leaves(t, &n);
	enum err e;

	if (n == 0)
		return ERR_OK;
	t->is_whole = are_chained(leaves, n);
	for (i = 0; i < n; i++)
		if (leaves[i].key_bytes > 0)
			leaves[i].key = t->keys.p + leaves[i].key_at;
	qsort(leaves, n, sizeof(*leaves), compare_leaf_keys);
	while ((e = salvage_cursor_next(&c)) == ERR_OK)
		continue;
	t->is_whole &= !c.has_skipped;
	salvage_cursor_fini(&c);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
table_salvage_open(struct table_salvage **out, const char *dir, enum table kind)
{
	struct table_salvage *t = *out = xcalloc(1, sizeof(*t));
	char *path = xasprintf("%s/%s", dir, tables_kind(kind)->file);
	struct stat st;
	enum err e;

	t->fd = open(path, O_RDONLY | O_CLOEXEC);
	free(path);
	if (t->fd < 0 || fstat(t->fd, &st) != 0)
		return errno == ENOENT ? ERR_OK : ERR_IO;
	e = list_leaves(t, (uint64_t)st.st_size / ENV_PAGE_BYTES);
	return e == ERR_OK ? order_leaves(t) : e;
}

void
table_salvage_close(struct table_salvage **tp)
{
	struct table_salvage *t = *tp;

	if (t == NULL)
		return;
	*tp = NULL;
	if (t->fd >= 0)
		close(t->fd);
	buf_fini(&t->leaves);
	buf_fini(&t->keys);
	free(t);
}

bool
table_salvage_is_whole(const struct table_salvage *t)
{
	return t->is_whole;
}
