/*
 * conversion - what a store was converted from, and how far that has come.
 *
 * It is the row "conversion" of the counters, which only such a store and its
 * copies have:
 *
 *   id 40 | step 1 | rows 8 | events 8 | records 8
 *
 * The row stays when all steps are done, since the store goes by that id.  It
 * is not replicated.  env_copy_keep_id() writes one too.
 */
#ifndef STORE_BDB_LAYOUT2_CONVERSION_H
#define STORE_BDB_LAYOUT2_CONVERSION_H

#include <stdint.h>

#include "store/bdb/env_copy.h"
#include "store/bdb/txn.h"

/* See store/maintenance/convert/transfer.c. */
struct conversion {
	char id[ENV_ID_SIZE]; /* of the old store */
	unsigned int step;
	uint64_t rows;    /* that the step has done */
	uint64_t events;  /* copied */
	uint64_t records; /* counted in the old table of events */
};

/* A txn_body_f.  ERR_NO_EVENT: there is no such row.  ERR_CORRUPT. */
enum err conversion_get(struct txn *, void *conversion);

enum err conversion_put(struct txn *, const struct conversion *);

#endif
