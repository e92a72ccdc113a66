/*
 * tree_page - a table's pages as the library keeps them in its cache, for what
 * it has no call for: see scrub.h and separators.h.
 *
 * The layout is that of dbinc/db_page.h in 5.3, without checksums; env_open()
 * refuses any other version.  Private to bdb.
 */
#ifndef STORE_BDB_TREE_PAGE_H
#define STORE_BDB_TREE_PAGE_H

#include <db.h>
#include <stdint.h>

/* Of a B-tree that has its file to itself; a split leaves it there. */
#define ROOT_PAGE 1

#define TYPE_FREE     0
#define TYPE_INTERNAL 3
#define TYPE_LEAF     5
#define TYPE_OVERFLOW 7

struct tree_page {
	DB_LSN lsn;
	db_pgno_t number, previous, next;
	uint16_t items;
	uint16_t free_end; /* of an overflow page: the length of its data */
	uint8_t level, type;
	uint16_t offsets[]; /* an overflow page has its data here */
};

/*
 * Latch a page exclusively, and mark it to be written (mp_fset.c).  The public
 * DB_MPOOLFILE->get() drops DB_MPOOL_DIRTY while it checks its flags.
 */
int __memp_dirty(DB_MPOOLFILE *, void *page_pointer, void *thread, DB_TXN *,
    DB_CACHE_PRIORITY, uint32_t flags);

#endif
