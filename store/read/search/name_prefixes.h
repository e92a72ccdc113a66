/*
 * name_prefixes - what stands before the ids in the names of streams, such as
 * "order-" and "bank-account-".
 *
 * It is a skip scan: each lookup finds one prefix, and the next one begins
 * behind all names that have it.  The number of lookups is bounded, so prefixes
 * may be missed, above all those that contain an id themselves.
 */
#ifndef STORE_READ_SEARCH_NAME_PREFIXES_H
#define STORE_READ_SEARCH_NAME_PREFIXES_H

#include "lib/err.h"
#include "lib/slice.h"

struct txn;

typedef enum err name_prefix_f(void *arg, struct slice prefix);

/*
 * Call a function with the empty prefix, then with those of one word, and so
 * on.  Its error ends the walk.  ERR_NO_MEMORY, and the errors of txn.h.
 */
enum err name_prefixes_each(struct txn *, name_prefix_f *, void *arg);

#endif
