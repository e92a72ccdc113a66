/*
 * stream_names - the name of a stream by its id, remembered by the process.
 *
 * A committed id keeps its name as long as it has events to show, so only a
 * recovery or another store can make what is remembered wrong, and both reopen
 * the tables.  Any thread may call, and none waits for another.
 */
#ifndef STORE_READ_STREAM_NAMES_H
#define STORE_READ_STREAM_NAMES_H

#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"

struct txn;

/* As tbl_streams_name(): name has space for STREAM_MAX_META_NAME bytes. */
enum err stream_names_get(struct txn *, uint64_t id, char *name, size_t *n);

#endif
