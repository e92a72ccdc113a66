/*
 * traces - where projections may have put the data of some events.
 *
 * A projection that reads an event may keep its data in a state.  What it emits
 * names the event in $causedBy; such a copy is found by reading the events that
 * follow, as far as the bounds allow.  Copies of copies count too, and so does
 * a projection that reads a copy or a link.  A link to a partition's result is
 * a copy, since it names the partition.
 */
#ifndef STORE_PROJECTIONS_TRACES_H
#define STORE_PROJECTIONS_TRACES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"
#include "store/projections/readers.h"

struct entry;
struct guid;
struct page;
struct store;

#define TRACES_MAX_COPIES 1000    /* by default */
#define TRACES_MAX_CAUSES 100000  /* events whose copies are looked for */
#define TRACES_MAX_READ   1000000 /* events, from the first of those on */
#define TRACES_MAX_BYTES  (512u << 20)

struct traces_copy {
	char *stream;
	int64_t number;
	uint64_t position;
	char *projection; /* NULL: the copy does not name it */
};

struct traces {
	struct projection_readers readers;
	struct traces_copy *copies; /* but for those that are erased */
	size_t ncopies;

	/*
	 * Those that seem to be of another event with the same id.  That is not
	 * certain, since an index can have been renumbered, so name them.
	 */
	struct traces_copy *spared;
	size_t nspared;

	size_t max_copies;    /* may be changed before the search */
	bool has_more;        /* a bound was reached, or reading failed */
	bool had_projections; /* else there are no copies */

	/* Private. */
	struct store *store;
	struct guid *causes; /* a set */
	size_t ncauses;
	uint64_t next, end; /* positions that are left to read */
	uint64_t read, bytes;
	bool is_renumbered, has_new_doubt; /* see spare_copy() */
	struct page *page, *origin;
};

/* Returns as transaction_read().  Always call traces_fini(). */
enum err traces_init(struct traces *, struct store *);
void traces_fini(struct traces *);

/* Add an event whose traces are wanted. */
void traces_add(void *traces, const struct entry *);

/* Whether an event was added, or found to be a copy. */
bool traces_has(const struct traces *, struct slice stream, int64_t number);

/* Whether a member of the metadata only says where an event comes from. */
bool traces_is_provenance(struct slice name);

/*
 * Find the copies of the events that were added.  A further call adds those
 * that are new.  Returns as transaction_read(); what was found until then is
 * listed all the same.
 */
enum err traces_search(struct traces *);

#endif
