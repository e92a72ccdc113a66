/*
 * event_record - an event as it is read, and as it is written.
 *
 * A stored record is
 *
 *   position 6 | created 8 | event id 16 | flags 1 | type length v |
 *   data length v | type | data | metadata
 *
 * with integers in big-endian order, and v as varint.h says.  The thread that
 * serves a request encodes its events; the writer only fills in position and
 * time, which therefore stand first, and always take as many bytes.
 */
#ifndef STORE_EVENTS_EVENT_RECORD_H
#define STORE_EVENTS_EVENT_RECORD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/guid.h"
#include "lib/slice.h"
#include "lib/varint.h"

struct buf;

#define EVENT_MAX_TYPE    1000 /* bytes */
#define EVENT_NUMBER_NONE (-1)
#define EVENT_NUMBER_TOMB INT64_MAX /* the tombstone's own number */

/* Positions stand below this one: more events than a table can hold. */
#define EVENT_POSITION_END (UINT64_C(1) << 48)

/*
 * Bytes of a record: the least that stands before type and data, and those at
 * its beginning that hold the position.
 */
#define EVENT_LEAST_HEAD    33
#define EVENT_POSITION_SIZE 6
#define EVENT_PLACE_SIZE    14 /* and its time */

/* flags */
#define EVENT_DATA_IS_JSON     1u
#define EVENT_METADATA_IS_JSON 2u
#define EVENT_LINK_COUNTS      4u /* is indexed: see store/index/entry.h */

/*
 * The content type that a gRPC or TCP client gave, if it is not what
 * event_data_is_json() says: see event_content_type_is_json().
 */
#define EVENT_SENT_AS_JSON  8u
#define EVENT_SENT_AS_BYTES 16u
#define EVENT_SENT_AS       (EVENT_SENT_AS_JSON | EVENT_SENT_AS_BYTES)

/* Metadata that sets nothing: the server that it came from ignored it. */
#define EVENT_IGNORED 32u

/*
 * The same bit in a stream whose events can be erased, which no metastream is.
 * Ask event_has_erased_fields() of field_erasure.h.
 */
#define EVENT_FIELDS_ERASED EVENT_IGNORED

/* Its data and metadata are gone: see store/write/erasure.h. */
#define EVENT_ERASED 64u

/* It stands in for events that a repair or an export has given up. */
#define EVENT_LOST 128u

struct event {
	int64_t number;
	uint64_t position;
	int64_t created; /* ticks, see clock.h */
	struct guid id;
	unsigned int flags;
	struct slice type;
	struct slice data;
	struct slice metadata;
};

struct content_keys;

/* An event to be written: its record, in memory of its own. */
struct new_event {
	struct guid id;
	unsigned char *record;
	size_t record_len;
	uint32_t rank; /* among the events of a multi-stream append, from 1;
			  0: none.  See store/write/append.h. */
	const struct content_keys *keys; /* borrowed; may be NULL */
};

/*
 * Encode id, flags, type, data and metadata of e; number, position and
 * created are not yet known.  Free with new_event_fini().
 * ERR_NO_MEMORY.  The type's length is at most EVENT_MAX_TYPE.
 */
enum err new_event_init(struct new_event *, const struct event *e);
void new_event_fini(struct new_event *);

/* Fill in what the writer knows. */
void new_event_place(struct new_event *, uint64_t position, int64_t created);
void new_event_flag(struct new_event *, unsigned int flag, bool is_set);

/*
 * Decode a record; the slices of *e point into it.  number is not in it.
 * ERR_CORRUPT.
 */
enum err event_decode(struct event *e, struct slice record);

/* Only the position, of a record's first EVENT_POSITION_SIZE bytes. */
uint64_t event_position(const unsigned char *);

/* Only the time, in ticks, of its first EVENT_PLACE_SIZE bytes. */
int64_t event_created(const unsigned char *);

/* How many bytes an event's record has. */
size_t event_record_size(const struct event *);

/* Whether it counts as JSON: its data is, or its metadata is. */
bool event_is_json(const struct event *);

/*
 * Its key in the table of events, and its value in that of positions: stream
 * id v | number v.  So a stream's events follow each other.  Returned is how
 * many bytes of out it takes; the number is not negative.
 */
#define EVENT_KEY_MOST (2 * VARINT_MOST) /* bytes */
size_t event_key_put(
    unsigned char out[EVENT_KEY_MOST], uint64_t stream_id, int64_t number);

/* ERR_CORRUPT: event_key_put() did not make it. */
enum err event_key_read(struct slice key, uint64_t *stream_id, int64_t *number);

/*
 * Whether data or metadata is shown as a JSON value rather than as a string.
 * Its flag says so; or the event's other part is JSON and this one is the text
 * of an object or array, since older stores have such events without the flag.
 */
bool event_data_is_json(const struct event *);
bool event_metadata_is_json(const struct event *);

/*
 * Replace the flags by those of an event that has this data and metadata, and
 * came with the content type JSON or bytes.
 */
void event_set_flags(struct event *, bool is_json);

/*
 * The content type, which gRPC and TCP return as it was given.  It promises
 * nothing about the data: to print that as JSON, ask event_data_is_json().
 */
bool event_content_type_is_json(const struct event *);

/*
 * The type for a protocol whose strings must be UTF-8.  Older stores can have
 * types that are not: such a one is repaired into room, which starts empty and
 * is the caller's to free and to check for failure.
 */
struct slice event_type_as_utf8(const struct event *, struct buf *room);

#endif
