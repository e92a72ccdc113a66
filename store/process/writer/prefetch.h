/*
 * prefetch - the pages that a commit group will need, read from the disk by
 * several threads at once.
 *
 * An append changes rows at random places: those of its stream, of its ids, and
 * of each tag and correlation id.  Once the tables outgrow memory, a
 * transaction would wait for the disk at each of them in turn, with the write
 * lock.  The requests' own threads cannot help: one of them brings all appends
 * of a BatchAppend.
 *
 * It only fills caches, so its errors are left for the transaction to meet.
 */
#ifndef STORE_PROCESS_WRITER_PREFETCH_H
#define STORE_PROCESS_WRITER_PREFETCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* With fewer, a commit group gains less than its threads cost. */
#define PREFETCH_MIN_EVENTS 8

struct commit_group;
struct env;

/*
 * Read the rows, outside any transaction, and return when that is done.  The
 * result is how many pages came from the disk.
 */
uint64_t prefetch_rows(struct env *, const struct commit_group *);

/* Whether it saves time, if so many events need so many pages from the disk. */
bool prefetch_pays(size_t events, uint64_t pages);

#endif
