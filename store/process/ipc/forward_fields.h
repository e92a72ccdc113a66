/*
 * forward_fields - what forwarded requests and their replies have in common.
 *
 * Both are packed piece by piece, from the stack: protobuf reads messages that
 * follow each other as one.
 */
#ifndef STORE_PROCESS_IPC_FORWARD_FIELDS_H
#define STORE_PROCESS_IPC_FORWARD_FIELDS_H

#include "protocol/forward.pb-c.h"
#include "store/events/protobuf.h"
#include "store/groups/task.h"

/* The memory that n bytes may unpack to.  Empty events take five times n. */
#define FORWARD_MAX_UNPACKED(n) (8 * (n) + ((size_t)16 << 20))

/* A page_meter_f, for messages that may exceed PAGE_MAX_BYTES. */
bool field_fits(void *max_bytes, size_t bytes);

/* Why a message could not be read into this page; at least ERR_CORRUPT. */
enum err field_error(struct page *);

/* Empty bytes, too, get a pointer that is not NULL. */
static inline struct slice
field_slice(ProtobufCBinaryData d)
{
	return d.len == 0 ? slice("", 0) : protobuf_text(d);
}

/* The field borrows from the value, or from the storage that is given. */
ProtobufCBinaryData field_of_id(const struct guid *);
ProtobufCBinaryData field_of_profile(const struct consumer_profile *,
    unsigned char storage[CONSUMER_PROFILE_SIZE]);

struct settings_field {
	Pb__Forward__Settings message;
	unsigned char common[GROUP_SETTINGS_SIZE], own[GROUP_SETTINGS_SIZE];
};
Pb__Forward__Settings *field_of_settings(
    const struct group_settings *, struct settings_field *storage);

/* False: the field is missing or malformed. */
bool field_read_id(struct guid *, ProtobufCBinaryData);
bool field_read_settings(
    struct group_settings *, const Pb__Forward__Settings *);

#endif
