/*
 * page_check - whether the pages of a table's file are as the library wrote
 * them.
 *
 * The library checks them too, but not well enough.  It trusts a page's type
 * and a flag to say whether there is a checksum, accepts a page of zeros or one
 * in the wrong place, and does not name the file.  And it logs a record after
 * which no normal recovery succeeds, even if only one read went wrong.
 *
 * A process that meets a damaged page notes it in the data folder, and panics.
 * The store is not recovered while that page stays damaged, or the node would
 * fail and recover each time that the page is needed.
 */
#ifndef STORE_BDB_PAGE_CHECK_H
#define STORE_BDB_PAGE_CHECK_H

#include <inttypes.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"

/* For printf(), with the file's path and the page's number. */
#define PAGE_CHECK_DAMAGE \
	"%s is damaged: page %" PRIu64 " is not as it was written"

enum page_state {
	PAGE_VALID,
	PAGE_UNWRITTEN, /* a hole, which recovery fills */
	PAGE_DAMAGED
};

/* Of ENV_PAGE_BYTES bytes, in a file that has checksums. */
enum page_state page_check(const void *page, uint64_t number);

/*
 * Whether an open file has them; those of layout 2 do not.  False also if it
 * cannot be read.
 */
bool page_check_applies_to(int fd);

/*
 * Read whole pages of a file that has checksums, as many as there are and fit.
 * ERR_CORRUPT: the page behind those that were read is damaged.  ERR_IO: errno
 * says why.
 */
struct page_read {
	int fd;
	bool is_in_use; /* a page may be half written, and is then read again */
	uint64_t at;
	char *bytes;
	size_t size; /* of bytes */
	size_t n;    /* out: how many were read */
};
enum err page_check_read(struct page_read *);

/*
 * Check a whole file from the disk, unless it is missing or has no checksums.
 * ERR_CORRUPT: *page is the first that is damaged.  ERR_IO: errno says why.
 */
enum err page_check_file(const char *path, bool is_in_use, uint64_t *page);

/* Log that a page is damaged, and note that in the folder of its file. */
void page_check_report(const char *path, uint64_t page);

/*
 * Before recovery: check the first page of each table, and the page that was
 * noted, if any.  False: one is damaged, which is logged.
 */
bool page_check_folder(const char *dir);

#endif
