/*
 * pointer - the values that a JSON Pointer (RFC 6901) selects.
 *
 * Beyond the RFC, a segment that is * selects every element of an array.
 */
#ifndef LIB_JSON_POINTER_H
#define LIB_JSON_POINTER_H

#include <stdbool.h>

#include "lib/json/json.h"
#include "lib/slice.h"

#define JSON_POINTER_MAX 500 /* bytes */

/* Whether it starts with a slash, has valid escapes, and is not too long. */
bool json_pointer_is_valid(struct slice pointer);

/*
 * Call a function with the text of each string, number and boolean that a valid
 * pointer selects, or that is an element of an array that it selects.  A string
 * comes unescaped, and lasts for the call.  False: memory ran out.
 */
typedef void json_pointer_each_f(void *arg, struct slice text);
bool json_pointer_each(struct json_value document, struct slice pointer,
    json_pointer_each_f *, void *arg);

#endif
