/*
 * expected_version - whether an append is written, is a retry, or is refused.
 *
 * Private to append.  The rules are those of fcgi/openapi.json and
 * docs/access.md.
 */
#ifndef STORE_WRITE_EXPECTED_VERSION_H
#define STORE_WRITE_EXPECTED_VERSION_H

#include <stdbool.h>

#include "lib/err.h"
#include "store/write/append.h"
#include "store/write/target.h"

/* An append while it is executed. */
struct work {
	struct txn *tx;
	struct append *a;
	struct append_batch *batch;
	struct target stream;
	struct target base; /* of a metastream; name empty: there is none */
	bool is_retry;      /* found to have been written before */
	bool is_in_doubt;   /* the server may have written it already */
	bool is_part; /* others of its request may still be refused, so checking
			 it writes nothing */
};

/*
 * Both of the work's streams are loaded.  Returns the error if the tables
 * cannot be read.
 */
enum err expected_version_check(struct work *, enum judgement *);

#endif
