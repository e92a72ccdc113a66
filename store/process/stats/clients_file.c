#include "config.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/mapped.h"
#include "store/process/stats/clients_file.h"

#define PARTS 64
#define PART_BYTES                                                       \
	((sizeof(struct clients_part) + MAPPED_PAGE - 1) / MAPPED_PAGE * \
	    MAPPED_PAGE)

#define READ_TRIES 100

static bool
lock_byte(int fd, size_t at)
{
	struct flock lock = files_range(F_WRLCK, (off_t)at, 1);

	return fcntl(fd, F_OFD_SETLK, &lock) == 0;
}

/*
 * The lock on the byte of its number says whose the part is; that on another
 * one, that nothing of who had it before is left.
 */
static enum err
claim_part(struct clients_part **out, int fd)
{
	struct clients_part *part;
	size_t i = 0;

	while (i < PARTS && !lock_byte(fd, i))
		i++;
	if (i == PARTS)
		return ERR_BUSY;
	part = mapped_part(fd, (off_t)(i * PART_BYTES), PART_BYTES);
	if (part == NULL)
		return ERR_IO;
	*out = part;
	atomic_store(&part->nclients, 0);
	atomic_store(&part->ncalls, 0);
	return lock_byte(fd, PARTS + i) ? ERR_OK : ERR_IO;
}

enum err
clients_file_claim(struct clients_part **part, int *fd, const char *dir)
{
	enum err e;
	int saved;

	*part = NULL;
	if ((*fd = files_open(dir, DATA_CLIENTS)) < 0)
		return ERR_IO;
	if ((e = claim_part(part, *fd)) == ERR_OK)
		return ERR_OK;
	saved = errno;
	clients_file_release(part, fd);
	errno = saved;
	return e;
}

void
clients_file_release(struct clients_part **part, int *fd)
{
	if (*part != NULL)
		munmap(*part, PART_BYTES);
	close(*fd);
	*part = NULL;
	*fd = -1;
}

/* This process's own locks are shown as well: they are another open file's. */
static bool
is_in_use(int fd, size_t i)
{
	struct flock lock = files_range(F_WRLCK, (off_t)(PARTS + i), 1);

	return fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

static enum err
visit_part(int fd, size_t i, clients_part_f *each, void *arg)
{
	struct clients_part *part = mmap(NULL, PART_BYTES, PROT_READ,
	    MAP_SHARED, fd, (off_t)(i * PART_BYTES));
	enum err e;

	if (part == MAP_FAILED)
		return ERR_IO;
	e = each(arg, part);
	munmap(part, PART_BYTES);
	return e;
}

enum err
clients_file_walk(const char *dir, clients_part_f *each, void *arg)
{
	char *path = xasprintf("%s/" DATA_CLIENTS, dir);
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	enum err e = ERR_OK;
	size_t i;

	free(path);
	if (fd < 0)
		return errno == ENOENT ? ERR_OK : ERR_IO;
	for (i = 0; i < PARTS && e == ERR_OK; i++)
		if (is_in_use(fd, i))
			e = visit_part(fd, i, each, arg);
	close(fd);
	return e;
}

/* Each word is released, and acquired, so that the version is right. */
void
clients_row_fill(_Atomic uint64_t *row, const void *from, size_t nwords)
{
	uint64_t version = atomic_load(row) | 1, value;
	size_t i;

	atomic_store(row, version);
	for (i = 0; i < nwords; i++) {
		memcpy(&value, (const char *)from + i * sizeof(value),
		    sizeof(value));
		atomic_store_explicit(&row[1 + i], value, memory_order_release);
	}
	atomic_store(row, version + 1);
}

void
clients_row_empty(_Atomic uint64_t *row)
{
	atomic_store(row, atomic_load(row) | 1);
}

bool
clients_row_read(void *to, _Atomic uint64_t *row, size_t nwords)
{
	unsigned int tries;
	uint64_t version, value;
	size_t i;

	for (tries = 0; tries < READ_TRIES; tries++) {
		version = atomic_load(row);
		if ((version & 1) != 0)
			continue;
		for (i = 0; i < nwords; i++) {
			value = atomic_load_explicit(
			    &row[1 + i], memory_order_acquire);
			memcpy((char *)to + i * sizeof(value), &value,
			    sizeof(value));
		}
		if (atomic_load(row) == version)
			return true;
	}
	return false;
}
