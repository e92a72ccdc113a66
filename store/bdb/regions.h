/*
 * regions - the environment's shared memory, __db.NNN: what it is kept in,
 * where it is mapped, and what room it takes.
 *
 * Knows nothing of what is in them.
 *
 * Of a file the system writes back, every few seconds, what has changed, and
 * the next touch of each page, by a reader too, is a fault.  So the process
 * that recovers the environment holds the regions in memory (memfd_create(2)),
 * and __db.NNN in the data folder are links to it, by way of /proc.  The memory
 * goes when the last process that uses it ends, however it does.
 *
 * In a copy of the folder, or in another container, the same link may lead to
 * another store's memory.  So the memory is named after its folder's inode, and
 * only this module follows the links.
 *
 * A process that cannot follow the links, in another container for example,
 * gets the descriptors from the agent.
 */
#ifndef STORE_BDB_REGIONS_H
#define STORE_BDB_REGIONS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define REGIONS_MAX 16

struct region {
	unsigned int number; /* its file is __db.NNN */
	unsigned long from, to;
};

struct regions {
	struct region all[REGIONS_MAX];
	unsigned int n;
};

/*
 * Before recovery: remove the links that the last environment left in dir,
 * which the library overlooks, and find out whether regions can be in memory.
 * If not, they will be files.
 */
bool regions_begin(const char *dir);

/* Whether path is that of a region. */
bool regions_names_one(const char *path);

/*
 * Open a region as open(2) does, which also says what comes back.  EXDEV: the
 * link leads to something else.
 */
int regions_open(const char *path, int flags, mode_t mode);

/*
 * Map the one region that is Rill's own, once the library has opened the
 * environment; with create, a new one of zeros.  It is then one of those that
 * regions_find() finds.  NULL: errno says why.
 */
void *regions_map_own(const char *dir, size_t bytes, bool create);

/*
 * When the environment is closed: let go of the memory, which others have until
 * they end, and remove the links.  Does nothing in a process that joined.
 */
void regions_end(void);

/*
 * Duplicate the descriptors of the memory that this process holds, as far as
 * possible, and return how many the caller must close.
 */
size_t regions_dup_memory(int fds[REGIONS_MAX]);

/* Whether the regions in dir are in memory that this process cannot reach. */
bool regions_are_out_of_reach(const char *dir);

/* Have this thread use these descriptors instead of the links, until n is 0. */
void regions_borrow(const int *fds, size_t n);

/* Find where the library has mapped the regions of the environment in dir. */
void regions_find(struct regions *, const char *dir);

/* Where they are files: reserve room on the disk for them.  0, or errno. */
int regions_reserve(const struct regions *, const char *dir);

/* Unmap the regions, which nobody may use any more. */
void regions_unmap(const struct regions *);

/*
 * How many bytes the regions take with a cache of this size.  For a cache below
 * 500 MiB this is exact to 1 MiB.  It is rather too much than too little, since
 * a disk without room for the regions ends the process.
 */
uint64_t regions_bytes(size_t cache_bytes);

/* How many bytes the regions of dir take now, on the disk or in memory. */
uint64_t regions_held(const char *dir);

#endif
