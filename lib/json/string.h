/*
 * string - what a string of JSON says, its escapes resolved; and a number.
 *
 * Strings are those of json.h, accepted by json_parse().  A lone \u surrogate
 * says U+FFFD, \u0000 a NUL byte.
 */
#ifndef LIB_JSON_STRING_H
#define LIB_JSON_STRING_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/json/json.h"
#include "lib/slice.h"

/*
 * Add what it says, in UTF-8: at most as many bytes as text has.  text is a
 * JSON_KIND_STRING's, with its quotes.
 */
void json_unescape(struct buf *, struct slice text);

/* The same for a buf that has room, so nothing moves; returns the bytes. */
struct slice json_keep(struct buf *, struct slice text);

/*
 * Whether it says exactly these bytes, or the same but for capitals of ASCII.
 * They allocate nothing, so they cannot fail: access rights depend on them.
 * raw is what stands between the quotes, as in a name of json_iter_member().
 */
bool json_says(struct slice raw, struct slice utf8);
bool json_says_in_any_case(struct slice raw, struct slice utf8);

static inline bool
json_name_is(struct slice raw_name, const char *in_any_case)
{
	return json_says_in_any_case(raw_name, slice_str(in_any_case));
}

/*
 * A member of an object, whatever capitals it is written with; of the kind
 * JSON_KIND_NULL and without text if there is none.
 */
struct json_value json_member(struct json_value object, const char *name);

/*
 * Read a number that is an integer, of digits alone.  False: it is none, or
 * beyond 64 bits.
 */
bool json_int(struct slice text, int64_t *);

#endif
