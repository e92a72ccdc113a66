#include "config.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/owner.h"
#include "lib/logging/log.h"
#include "store/bdb/checksum.h"
#include "store/bdb/data_files.h"
#include "store/bdb/env_tables.h"
#include "store/bdb/page_check.h"

/* Offsets in a page.  Numbers are in the machine's byte order. */
#define AT_NUMBER 8 /* behind the place of the last log record */
#define AT_TYPE   25
#define AT_SUM    28
#define SUM_BYTES 4

/* Of the first page, the library uses only the start. */
#define META_BYTES    512
#define META_AT_FLAGS 26
#define META_AT_SUM   492
#define META_HAS_SUMS 1

#define PIECE_BYTES ((size_t)1 << 20)
#define REREADS     10 /* within a second: a writer may be preempted */
#define NOTE_SIZE   128

/* The checksum is of the bytes with zeros in its own place. */
static bool
matches_sum(const unsigned char *page, size_t at, size_t n)
{
	static const unsigned char zeros[SUM_BYTES];
	uint32_t sum = checksum_add(0, page, at);

	sum = checksum_add(sum, zeros, SUM_BYTES);
	sum = checksum_add(sum, page + at + SUM_BYTES, n - at - SUM_BYTES);
	return sum == checksum_field(page, at);
}

enum page_state
page_check(const void *bytes, uint64_t number)
{
	static const unsigned char unwritten[AT_TYPE + 1];
	const unsigned char *page = bytes;

	if (number > 0 && memcmp(page, unwritten, sizeof(unwritten)) == 0)
		return PAGE_UNWRITTEN;
	if (checksum_field(page, AT_NUMBER) != number)
		return PAGE_DAMAGED;
	if (number == 0)
		return (page[META_AT_FLAGS] & META_HAS_SUMS) != 0 &&
			       matches_sum(page, META_AT_SUM, META_BYTES)
			   ? PAGE_VALID
			   : PAGE_DAMAGED;
	return matches_sum(page, AT_SUM, ENV_PAGE_BYTES) ? PAGE_VALID
							 : PAGE_DAMAGED;
}

/* Either sign is enough, since the other may be what is damaged. */
static bool
page_check_applies(const void *first_page)
{
	const unsigned char *page = first_page;

	return (page[META_AT_FLAGS] & META_HAS_SUMS) != 0 ||
	       checksum_field(page, META_AT_SUM) != 0;
}

static bool
read_page(int fd, void *page, uint64_t number)
{
	return pread(fd, page, ENV_PAGE_BYTES,
		   (off_t)(number * ENV_PAGE_BYTES)) == ENV_PAGE_BYTES;
}

bool
page_check_applies_to(int fd)
{
	char page[ENV_PAGE_BYTES];

	return read_page(fd, page, 0) && page_check_applies(page);
}

/* ERR_NO_EVENT: the file no longer has the page. */
static enum err
await_whole_page(const struct page_read *r, char *page, uint64_t number)
{
	unsigned int try;

	for (try = 0; page_check(page, number) == PAGE_DAMAGED; try++) {
		if (!r->is_in_use || try == REREADS)
			return ERR_CORRUPT;
		clock_sleep_ms(1 << try);
		errno = 0;
		if (!read_page(r->fd, page, number))
			return errno == 0 ? ERR_NO_EVENT : ERR_IO;
	}
	return ERR_OK;
}

enum err
page_check_read(struct page_read *r)
{
	enum err e = ERR_OK;
	ssize_t n;

	assert(r->at % ENV_PAGE_BYTES == 0 && r->size % ENV_PAGE_BYTES == 0);
	r->n = 0;
	while ((n = pread(r->fd, r->bytes, r->size, (off_t)r->at)) < 0)
		if (errno != EINTR)
			return ERR_IO;
	while (r->n + ENV_PAGE_BYTES <= (size_t)n &&
	       (e = await_whole_page(r, r->bytes + r->n,
		    (r->at + r->n) / ENV_PAGE_BYTES)) == ERR_OK)
		r->n += ENV_PAGE_BYTES;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
page_check_file(const char *path, bool is_in_use, uint64_t *page)
{
	struct page_read r = {.fd = open(path, O_RDONLY | O_CLOEXEC),
	    .is_in_use = is_in_use,
	    .size = PIECE_BYTES};
	enum err e = ERR_OK;

	if (r.fd < 0)
		return errno == ENOENT ? ERR_OK : ERR_IO;
	if (page_check_applies_to(r.fd)) {
		posix_fadvise(r.fd, 0, 0, POSIX_FADV_DONTNEED);
		r.bytes = xmalloc(PIECE_BYTES);
		while ((e = page_check_read(&r)) == ERR_OK && r.n > 0)
			r.at += r.n;
		*page = (r.at + r.n) / ENV_PAGE_BYTES;
		free(r.bytes);
	}
	close(r.fd);
	return e;
}

/* If the note is lost, the next read of the page makes another. */
void
page_check_report(const char *path, uint64_t page)
{
	const char *slash = strrchr(path, '/');
	char *copy = xstrdup(path);
	char *note = xasprintf("%s/" DATA_DAMAGED_PAGE, dirname(copy));
	const int fd = slash == NULL ? -1
				     : file_owner_open(note,
					   O_WRONLY | O_CREAT | O_EXCL, 0600);

	log_error("store", PAGE_CHECK_DAMAGE, path, page);
	if (fd >= 0) {
		dprintf(fd, "%" PRIu64 " %s", page, slash + 1);
		close(fd);
	}
	free(note);
	free(copy);
}

/* A file or a page that cannot be read is left to the library. */
static bool
is_page_damaged(const char *dir, const char *name, uint64_t number)
{
	char *path = xasprintf("%s/%s", dir, name);
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	char page[ENV_PAGE_BYTES];
	const bool is_damaged = fd >= 0 && page_check_applies_to(fd) &&
				read_page(fd, page, number) &&
				page_check(page, number) != PAGE_VALID;

	if (is_damaged)
		log_error("store", PAGE_CHECK_DAMAGE, path, number);
	if (fd >= 0)
		close(fd);
	free(path);
	return is_damaged;
}

static bool
is_noted_page_damaged(const char *dir)
{
	char *path = xasprintf("%s/" DATA_DAMAGED_PAGE, dir);
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	char note[NOTE_SIZE] = "", *name;
	bool is_damaged = false;
	uint64_t page;

	free(path);
	if (fd < 0)
		return false;
	if (read(fd, note, sizeof(note) - 1) > 0) {
		page = strtoull(note, &name, 10);
		is_damaged = page <= UINT32_MAX && *name++ == ' ' &&
			     data_files_is_table(name) &&
			     is_page_damaged(dir, name, page);
	}
	close(fd);
	if (!is_damaged)
		files_remove(dir, DATA_DAMAGED_PAGE);
	return is_damaged;
}

bool
page_check_folder(const char *dir)
{
	enum table t;

	for (t = 0; t < tables_count(); t++)
		if (is_page_damaged(dir, tables_kind(t)->file, 0))
			return false;
	return !is_noted_page_damaged(dir);
}
