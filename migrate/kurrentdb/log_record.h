/*
 * log_record - decodes one record of KurrentDB's transaction log.
 *
 * Integers are little-endian.  After type 1 | version 1 | position 8 come
 *
 *   prepare   flags 2 | transaction 8 | index 4 | previous number N | stream S
 * | event id 16 | correlation id 16 | time 8 | type S | data B | metadata B
 *   commit    transaction 8 | first number N | sort key 8 | correlation id 16 |
 *             time 8
 *   system    an epoch, which is skipped
 *
 * N has 4 bytes in version 0, and 8 in version 1.  S starts with its length as
 * LEB128, B with its length in 4 bytes.
 */
#ifndef MIGRATE_KURRENTDB_LOG_RECORD_H
#define MIGRATE_KURRENTDB_LOG_RECORD_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/slice.h"
#include "store/events/event_record.h"

enum log_record_type {
	LOG_RECORD_PREPARE,
	LOG_RECORD_COMMIT,
	LOG_RECORD_SYSTEM
};

/* Flags of a prepare. */
#define PREPARE_DATA       0x001u /* it is an event */
#define PREPARE_LAST       0x004u /* of its transaction */
#define PREPARE_TOMBSTONE  0x008u
#define PREPARE_COMMITTED  0x020u /* it needs no commit record */
#define PREPARE_JSON       0x100u
#define PREPARE_REDACTED   0x200u
#define PREPARE_PROPERTIES 0x400u /* its metadata: see properties.h */

struct log_record {
	enum log_record_type type;
	int version;
	uint64_t position;
	uint64_t transaction; /* the position of its first record */
	int64_t number;       /* N above */
	bool is_old_epoch;    /* of a server before version 20 */

	/* Zero unless it is a prepare. */
	unsigned int flags;
	int64_t index; /* among the events of its transaction */
	struct slice stream;
	struct event event; /* without number, position and flags */
};

/*
 * The record points into the bytes.  A redacted event has no data.  Returns
 * NULL, or a phrase that says why the bytes cannot be read.
 */
const char *log_record_decode(struct log_record *, struct slice bytes);

/* The signed integer of 4 or 8 bytes that is stored here. */
int64_t log_record_int32(const void *);
int64_t log_record_int64(const void *);

#endif
