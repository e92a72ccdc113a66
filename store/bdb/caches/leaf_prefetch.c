#include "config.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "store/bdb/caches/leaf_prefetch.h"
#include "store/bdb/checksum.h"
#include "store/bdb/env_tables.h"
#include "store/bdb/page_check.h"

#define ROOT_PAGE  1
#define LEAF_LEVEL 1
#define MAX_LEVEL  12 /* bounds the recursion */

/* Offsets in an inner page that has a checksum (5.3.28: dbinc/db_page.h). */
#define AT_COUNT   20
#define AT_LEVEL   24
#define AT_OFFSETS 32

/* In one of its entries, which begins with the length of its key. */
#define ENTRY_AT_CHILD 4
#define ENTRY_AT_KEY   12

struct inner_page {
	unsigned char bytes[ENV_PAGE_BYTES];
	size_t count; /* of entries, which all lie within the page */
};

struct descent {
	int fd;
	struct slice key;
	struct leaf_list *leaves;
};

static size_t
read_u16(const unsigned char *p)
{
	uint16_t n;

	memcpy(&n, p, sizeof(n));
	return n;
}

static size_t
entry_offset(const struct inner_page *p, size_t i)
{
	return read_u16(p->bytes + AT_OFFSETS + i * sizeof(uint16_t));
}

static struct slice
entry_key(const struct inner_page *p, size_t i)
{
	const unsigned char *entry = p->bytes + entry_offset(p, i);

	return slice(entry + ENTRY_AT_KEY, read_u16(entry));
}

static bool
read_inner_page(int fd, uint32_t number, struct inner_page *p)
{
	size_t i, key_at;

	if (pread(fd, p->bytes, ENV_PAGE_BYTES,
		(off_t)number * ENV_PAGE_BYTES) != ENV_PAGE_BYTES ||
	    page_check(p->bytes, number) != PAGE_VALID ||
	    p->bytes[AT_LEVEL] <= LEAF_LEVEL)
		return false;
	p->count = read_u16(p->bytes + AT_COUNT);
	if (p->count == 0 || p->count > ENV_PAGE_BYTES / ENTRY_AT_KEY)
		return false;
	for (i = 0; i < p->count; i++) {
		key_at = entry_offset(p, i) + ENTRY_AT_KEY;
		if (key_at > ENV_PAGE_BYTES ||
		    key_at + entry_key(p, i).n > ENV_PAGE_BYTES)
			return false;
	}
	return true;
}

/* The first entry's key does not count: its child takes all smaller keys. */
static size_t
find_entry(const struct inner_page *p, struct slice key)
{
	size_t i = 0;

	while (i + 1 < p->count && slice_order(entry_key(p, i + 1), key) <= 0)
		i++;
	return i;
}

/* Add the leaves below a page.  False: the list ends here. */
static bool
add_leaves(const struct descent *d, uint32_t number, unsigned int max_level)
{
	struct inner_page p;
	size_t i;

	if (max_level == LEAF_LEVEL) {
		d->leaves->pages[d->leaves->n++] = number;
		return d->leaves->n < LEAF_PREFETCH_PAGES;
	}
	if (!read_inner_page(d->fd, number, &p) ||
	    p.bytes[AT_LEVEL] > max_level)
		return false;
	for (i = find_entry(&p, d->key); i < p.count; i++) {
		number = checksum_field(
		    p.bytes, entry_offset(&p, i) + ENTRY_AT_CHILD);
		if (!add_leaves(d, number, p.bytes[AT_LEVEL] - 1U))
			return false;
	}
	return true;
}

void
leaf_prefetch_list(int fd, struct slice key, struct leaf_list *leaves)
{
	leaves->n = 0;
	add_leaves(&(struct descent){fd, key, leaves}, ROOT_PAGE, MAX_LEVEL);
}

static int
compare_pages(const void *first, const void *second)
{
	const uint32_t *a = first, *b = second;

	return (*a > *b) - (*a < *b);
}

/* Neighbours in the file are requested together, and so take one read. */
void
leaf_prefetch_start(int fd, struct slice key)
{
	struct leaf_list leaves;
	const uint32_t *pages = leaves.pages;
	size_t i, run;

	leaf_prefetch_list(fd, key, &leaves);
	qsort(leaves.pages, leaves.n, sizeof(*pages), compare_pages);
	for (i = 0; i < leaves.n; i += run) {
		run = 1;
		while (i + run < leaves.n && pages[i + run] == pages[i] + run)
			run++;
		posix_fadvise(fd, (off_t)pages[i] * ENV_PAGE_BYTES,
		    (off_t)run * ENV_PAGE_BYTES, POSIX_FADV_WILLNEED);
	}
}
