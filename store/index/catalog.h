/*
 * catalog - which categories there are, or which types of events.
 *
 * Each is an index.  It is listed if this reader may read it and is shown one
 * of its newest entries.
 */
#ifndef STORE_INDEX_CATALOG_H
#define STORE_INDEX_CATALOG_H

#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"
#include "store/events/index_name.h"

struct identity;
struct page;
struct txn;

/* Indexes that one call scans: many may be left out. */
#define CATALOG_MAX_SCANNED 5000

/* A cursor into the catalog, as text, with its NUL. */
#define CATALOG_CURSOR_SIZE 120

struct catalog_item {
	struct slice name;  /* the category or type */
	struct slice index; /* the name of its stream, such as $ce-order */
	int64_t events;     /* its entries, those that have gone included */
	int64_t streams;    /* of a category: the same of its streams */
	int64_t updated;    /* ticks: when its newest event that is there was
			       written */
};

struct catalog {
	const struct identity *who;
	enum index_kind kind;       /* INDEX_CATEGORY or INDEX_TYPE */
	struct slice prefix;        /* that names begin with */
	struct slice after;         /* a cursor to continue after; empty: all */
	size_t n;                   /* items at most */
	struct catalog_item *items; /* out: in the page's memory */
	size_t nitems;
	char next[CATALOG_CURSOR_SIZE]; /* out: a cursor; empty: no more */
};

/*
 * Read a part of it, the shortest names first.  ERR_INVALID: after is not a
 * cursor.  ERR_BEHIND: the indexes are not complete.
 */
enum err catalog_read(struct txn *, struct catalog *, struct page *);

#endif
