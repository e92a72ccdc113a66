/*
 * overlap - a line whose number its stream has, or had, in this store.
 */
#ifndef STORE_MAINTENANCE_IMPORT_OVERLAP_H
#define STORE_MAINTENANCE_IMPORT_OVERLAP_H

#include <stdbool.h>

#include "lib/err.h"

struct event;
struct import_counts;
struct page;
struct rows;
struct target;

enum overlap_kind {
	OVERLAP_OTHER,    /* the number is another event's */
	OVERLAP_GAP,      /* no event has it */
	OVERLAP_REMOVED,  /* the event was here, and has been scavenged */
	OVERLAP_DAMAGED,  /* its event cannot be read, or has a stand-in */
	OVERLAP_SAME,     /* it is here */
	OVERLAP_IN_PLACE, /* and has the line's position and time */
};

struct overlap {
	struct rows *rows;
	struct target *target;
	struct page *page; /* scratch memory, which is reset */
	enum overlap_kind kind;
};

/*
 * Set the kind.  The event has its number, and its position and time in the
 * other store.  The errors of txn.h.
 */
enum err overlap_compare(struct overlap *, const struct event *);

/*
 * After overlap_compare(), for the line of an export: count it if it is lost or
 * damaged here, and erase the store's event if only the other store has done
 * so.  The caller saves the target.  The errors of erasure_erase_event().
 */
enum err overlap_count(struct overlap *, const struct event *, bool is_lost,
    struct import_counts *);

#endif
