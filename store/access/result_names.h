/*
 * result_names - the streams that projections have named in outputTo().
 *
 * A process remembers them, so that a read of any other stream looks at no
 * definition.  It forgets none: a name is only a reason to look closer.
 */
#ifndef STORE_ACCESS_RESULT_NAMES_H
#define STORE_ACCESS_RESULT_NAMES_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"

struct json_value;
struct txn;

/* Whether the options of one projection_access_sources() name a stream. */
bool result_names_given(const struct json_value *sources, struct slice stream);

/* Whether any definition below the position result_names_end() does. */
bool result_names_include(struct slice stream);

/* It falls back to 0 after a second, since a restore can replace the store. */
uint64_t result_names_end(void);

/*
 * Add those of each definition that a transaction sees.  Returns ERR_OK, or the
 * error that reading the tables ended with.
 */
enum err result_names_update(struct txn *);

#endif
