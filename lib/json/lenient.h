/*
 * lenient - an object as KurrentDB's parser reads it, converted to JSON.
 *
 * That parser also accepts single quotes, names without quotes, trailing
 * commas, comments, control characters in strings, hexadecimal and octal
 * numbers, and NaN, Infinity and undefined, which become null.  It ignores what
 * follows the object.
 */
#ifndef LIB_JSON_LENIENT_H
#define LIB_JSON_LENIENT_H

#include <stdbool.h>

#include "lib/buf.h"
#include "lib/slice.h"

enum lenient_json_status {
	LENIENT_JSON_OK,
	LENIENT_JSON_INVALID, /* KurrentDB cannot read it */
	LENIENT_JSON_UNKNOWN  /* it may, but this reader cannot */
};

struct lenient_json {
	enum lenient_json_status status;
	struct buf name, value; /* of the current member, as JSON */
	bool has_comment;       /* inside that value */

	struct buf text; /* the input, as UTF-8 */
	struct slice rest;
	unsigned int depth;
};

/* The bytes are UTF-8, or UTF-16 with a byte order mark. */
void lenient_json_init(struct lenient_json *, struct slice bytes);
void lenient_json_fini(struct lenient_json *);

/*
 * Go to the object's next member.  False: it has ended, or status says why it
 * cannot be read.  Comments are valid only inside its members' values.
 */
bool lenient_json_next(struct lenient_json *);

#endif
