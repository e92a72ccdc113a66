/*
 * value - JSON as gRPC's messages have it: google.protobuf.Value.
 */
#ifndef FCGI_GRPC_MESSAGES_VALUE_H
#define FCGI_GRPC_MESSAGES_VALUE_H

#include <stddef.h>

#include "lib/err.h"
#include "lib/slice.h"
#include "protocol/values.pb-c.h"

struct buf;
struct json_value;
struct page;

/*
 * Add the properties that a message has to a text, as a JSON object.  The page
 * is used on the way.  ERR_INVALID: one is malformed, or nested deeper than
 * JSON may be.  A buf that fails is the caller's to see.
 */
enum err value_print_object(
    struct buf *json, Pb__Property *const *, size_t n, struct page *);

/* The same for one member of such an object, without braces or comma. */
enum err value_print_member(
    struct buf *json, const Pb__Property *, struct page *);

/* Add what json_parse() found, as the bytes of a Value. */
void value_add(struct buf *, struct json_value);

#endif
